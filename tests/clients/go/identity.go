package main

import (
	"crypto/tls"
	"crypto/x509"
	"flag"
	"os"
	"path/filepath"

	"go.etcd.io/etcd/clientv3"
)

var (
	userName     = flag.String("user", "", "the judges act as this user, whose password is password-of-NAME")
	certificates = flag.String("certificates", "", "identify by NAME.pem and NAME.key in this directory, and trust its ca.pem")
	tokenSeconds = flag.Int("token-seconds", 0, "how long the members accept a token")
)

// configOf returns the configuration of a client that acts as the user. An empty name means an anonymous client.
func configOf(user string, endpoints []string) clientv3.Config {
	config := clientv3.Config{Endpoints: endpoints, DialTimeout: patience}
	if user == "" {
		return config
	}
	if *certificates == "" {
		config.Username, config.Password = user, "password-of-"+user
		return config
	}
	own, err := tls.LoadX509KeyPair(filepath.Join(*certificates, user+".pem"), filepath.Join(*certificates, user+".key"))
	must("read the certificate of "+user, err)
	ca, err := os.ReadFile(filepath.Join(*certificates, "ca.pem"))
	must("read the CA certificate", err)
	config.TLS = &tls.Config{Certificates: []tls.Certificate{own}, RootCAs: x509.NewCertPool()}
	config.TLS.RootCAs.AppendCertsFromPEM(ca)
	return config
}

func (p place) connectAs(user string) *clientv3.Client {
	client, err := clientv3.New(configOf(user, p.endpoints))
	must("connect as "+user, err)
	return client
}
