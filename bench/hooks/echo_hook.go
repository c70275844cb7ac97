// A hook server that returns every message as a changed one. It prints its address.
// It is written in Go, because a server in Python would limit the rate.
package main

import (
	"encoding/binary"
	"fmt"
	"log"
	"net"
	"path"

	"google.golang.org/grpc"
	"google.golang.org/grpc/encoding"
)

type rawCodec struct{}

func (rawCodec) Name() string                          { return "proto" }
func (rawCodec) Marshal(v interface{}) ([]byte, error) { return v.([]byte), nil }
func (rawCodec) Unmarshal(data []byte, v interface{}) error {
	*v.(*[]byte) = append([]byte{}, data...)
	return nil
}

func answer(_ interface{}, stream grpc.ServerStream) error {
	var request, reply []byte
	if err := stream.RecvMsg(&request); err != nil {
		return err
	}
	method, _ := grpc.MethodFromServerStream(stream)
	switch path.Base(method) {
	case "OnProviderLoaded":
		reply = []byte("\x0a\x11\x0a\x0fmessage.publish")
	case "OnMessagePublish": // The request's first field becomes field 4 of the reply.
		size, width := binary.Uvarint(request[1:])
		reply = append([]byte{0x22}, request[1:1+width+int(size)]...)
	}
	return stream.SendMsg(reply)
}

func main() {
	encoding.RegisterCodec(rawCodec{})
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(listener.Addr())
	log.Fatal(grpc.NewServer(grpc.UnknownServiceHandler(answer)).Serve(listener))
}
