package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"os"
	"strings"
)

// route says how a call reaches its server. The gRPC calls with the same route share a connection.
type route struct {
	Endpoint string `json:"endpoint"` // HOST:PORT, or the absolute path of a Unix domain socket
	Source   string `json:"source"`   // the client's own IP address; empty lets the system choose
	CA       string `json:"ca"`       // a PEM file; if it is set, the connection uses TLS
	// Certificate names the client's files without their endings .pem and .key. It may be empty.
	Certificate string `json:"certificate"`
}

func (r route) isUnixSocket() bool { return strings.HasPrefix(r.Endpoint, "/") }

// authority is the host and port that requests name.
func (r route) authority() string {
	if r.isUnixSocket() {
		return "127.0.0.1:0"
	}
	return r.Endpoint
}

func (r route) dial(ctx context.Context) (net.Conn, error) {
	var dialer net.Dialer
	if r.isUnixSocket() {
		return dialer.DialContext(ctx, "unix", r.Endpoint)
	}
	if r.Source != "" {
		dialer.LocalAddr = &net.TCPAddr{IP: net.ParseIP(r.Source)}
	}
	return dialer.DialContext(ctx, "tcp", r.Endpoint)
}

// tlsConfig returns nil for a route without TLS.
func (r route) tlsConfig() *tls.Config {
	if r.CA == "" {
		return nil
	}
	config := &tls.Config{RootCAs: x509.NewCertPool()}
	if trusted, err := os.ReadFile(r.CA); err != nil || !config.RootCAs.AppendCertsFromPEM(trusted) {
		die(fmt.Errorf("%s is not a readable CA certificate", r.CA))
	}
	if r.Certificate != "" {
		own, err := tls.LoadX509KeyPair(r.Certificate+".pem", r.Certificate+".key")
		if err != nil {
			die(err)
		}
		config.Certificates = []tls.Certificate{own}
	}
	return config
}
