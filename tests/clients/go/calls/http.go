package main

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"net"
	"net/http"

	"go.etcd.io/etcd/etcdserver/api/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
)

// httpClient returns a client that uses HTTP/1.1 on a new connection, and the scheme of its URLs.
func httpClient(r route) (*http.Client, string) {
	transport := &http.Transport{DisableKeepAlives: true, DisableCompression: true, TLSClientConfig: r.tlsConfig(),
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) { return r.dial(ctx) }}
	if transport.TLSClientConfig == nil {
		return &http.Client{Transport: transport}, "http://"
	}
	return &http.Client{Transport: transport}, "https://"
}

// callHTTP gets a page, or posts the order's requests to the gateway and hands each response to receive.
func callHTTP(ctx context.Context, o order, receive func([]byte)) ending {
	verb := http.MethodGet
	var body bytes.Buffer
	for _, text := range o.Requests {
		verb = http.MethodPost
		body.Write(text)
	}
	client, scheme := httpClient(o.route)
	request, err := http.NewRequestWithContext(ctx, verb, scheme+o.authority()+o.Path, &body)
	if err != nil {
		die(err)
	}
	if o.RequireLeader {
		request.Header.Set("Grpc-Metadata-"+rpctypes.MetadataRequireLeaderKey, rpctypes.MetadataHasLeader)
	}
	for name, value := range o.Headers {
		request.Header.Set(name, value)
	}
	request.Host = request.Header.Get("Host") // if it is empty, the URL's host is sent
	response, err := client.Do(request)
	if err != nil {
		return broken(err)
	}
	defer response.Body.Close()
	if verb == http.MethodPost && response.Header.Get("Content-Type") == "application/json" {
		return readGateway(response, receive)
	}
	page, err := io.ReadAll(response.Body)
	if err != nil {
		return broken(err)
	}
	return ending{Text: string(page), HTTP: response.StatusCode}
}

func broken(err error) ending {
	return ending{Code: int(codes.Unavailable), Text: "connection error: " + err.Error()}
}

// envelope has the fields by which the gateway marks the messages of a stream, and errors.
type envelope struct {
	Result  json.RawMessage `json:"result"`
	Error   json.RawMessage `json:"error"` // a text for a unary call, a streamError for a stream
	Code    int             `json:"code"`
	Message string          `json:"message"`
}

type streamError struct {
	Code    int    `json:"grpc_code"`
	CodeV2  int    `json:"code"`
	Message string `json:"message"`
}

// readGateway also reads the errors of grpc-gateway 2, with which Debian 13 builds etcd: that of a unary call has no field
// "error", and that of a stream has "code" in place of "grpc_code".
func readGateway(response *http.Response, receive func([]byte)) ending {
	decoder := json.NewDecoder(response.Body)
	for {
		var text json.RawMessage
		if err := decoder.Decode(&text); err == io.EOF {
			return ending{HTTP: response.StatusCode}
		} else if err != nil {
			return broken(err)
		}
		var outer envelope
		var failure streamError
		switch {
		case json.Unmarshal(text, &outer) != nil:
			return ending{Code: int(codes.Unknown), Text: "malformed: " + string(text), HTTP: response.StatusCode}
		case outer.Result != nil:
			receive(outer.Result)
		case outer.Error == nil && outer.Code == 0:
			receive(text)
		case json.Unmarshal(outer.Error, &failure) == nil:
			return ending{Code: failure.Code | failure.CodeV2, Text: failure.Message, HTTP: response.StatusCode}
		default:
			return ending{Code: outer.Code, Text: outer.Message, HTTP: response.StatusCode}
		}
	}
}
