package main

import (
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/prototext"
	"google.golang.org/protobuf/proto"
)

// answer is a response: its messages and its status, as text that can be compared and read.
type answer struct {
	messages []proto.Message
	status   string
}

func (a answer) String() string {
	var lines []string
	for _, m := range a.messages {
		lines = append(lines, show(m))
	}
	return strings.Join(lines, " | ") + " [" + a.status + "]"
}

func show(m proto.Message) string {
	text := prototext.MarshalOptions{Multiline: false}.Format(m)
	for strings.Contains(text, "  ") { // prototext varies its spaces on purpose.
		text = strings.ReplaceAll(text, "  ", " ")
	}
	if len(text) > 4000 {
		text = text[:4000] + "..."
	}
	return text
}

func describe(err error) string {
	if err == nil {
		return "OK"
	}
	s, ok := status.FromError(err)
	if !ok {
		return err.Error()
	}
	// Go's protobuf library uses one of two kinds of spaces in its errors, depending on the build.
	return fmt.Sprintf("%d %s", s.Code(), strings.ReplaceAll(s.Message(), "\u00a0", " "))
}

// unary sends one request to both sides and compares the responses after `mask` has removed what may differ.
func (s *sequence) unary(method string, request, response proto.Message, mask func(proto.Message)) [2]answer {
	return s.both(asked{method, request}, func(side *side) answer {
		ctx, cancel := context.WithTimeout(s.outgoing(side), time.Minute)
		defer cancel()
		out := proto.Clone(response)
		err := side.conn.Invoke(ctx, method, request, out)
		if err != nil {
			return answer{status: describe(err)}
		}
		s.pair.mask(out)
		dropKeysOnlyLeases(request, out)
		if mask != nil {
			mask(out)
		}
		return answer{messages: []proto.Message{out}, status: "OK"}
	})
}

// serverStream collects all messages of a streamed response.
func (s *sequence) serverStream(method string, request, response proto.Message) [2]answer {
	return s.both(asked{method, request}, func(side *side) answer {
		ctx, cancel := context.WithTimeout(s.outgoing(side), time.Minute)
		defer cancel()
		stream, err := side.conn.NewStream(ctx, &grpc.StreamDesc{ServerStreams: true}, method)
		if err != nil {
			return answer{status: describe(err)}
		}
		if err := stream.SendMsg(request); err != nil && err != io.EOF {
			return answer{status: describe(err)}
		}
		_ = stream.CloseSend()
		var got answer
		for {
			out := proto.Clone(response)
			err := stream.RecvMsg(out)
			if err == io.EOF {
				got.status = "OK"
				return got
			}
			if err != nil {
				got.status = describe(err)
				return got
			}
			s.pair.mask(out)
			dropKeysOnlyLeases(request, out)
			got.messages = append(got.messages, out)
		}
	})
}

// first sends one request on a stream, compares the first response, and cancels the stream.
func (s *sequence) first(method string, request, response proto.Message, mask func(proto.Message)) [2]answer {
	return s.both(asked{method, request}, func(side *side) answer {
		ctx, cancel := context.WithTimeout(s.outgoing(side), time.Minute)
		defer cancel()
		stream, err := side.conn.NewStream(ctx, &grpc.StreamDesc{ServerStreams: true, ClientStreams: true}, method)
		if err != nil {
			return answer{status: describe(err)}
		}
		if err := stream.SendMsg(request); err != nil && err != io.EOF {
			return answer{status: describe(err)}
		}
		_ = stream.CloseSend()
		out := proto.Clone(response)
		if err := stream.RecvMsg(out); err == io.EOF {
			return answer{status: "OK"}
		} else if err != nil {
			return answer{status: describe(err)}
		}
		s.pair.mask(out)
		if mask != nil {
			mask(out)
		}
		return answer{messages: []proto.Message{out}, status: "OK"}
	})
}

// raw sends bytes that may not be a valid message.
func (s *sequence) raw(method string, bytes []byte) {
	if *judged != "" && method == kv+"Txn" {
		return // it may have an operation that is empty, which ends etcd's proxy
	}
	s.both(askedRaw{method, bytes}, func(side *side) answer {
		ctx, cancel := context.WithTimeout(s.outgoing(side), time.Minute)
		defer cancel()
		var out []byte
		err := side.conn.Invoke(ctx, method, bytes, &out, grpc.ForceCodec(rawCodec{}))
		// Only the status is compared. Successful responses may order their fields differently, and this is about
		// errors.
		return answer{status: describe(err)}
	})
}

// request is what was sent.
type request interface {
	fmt.Stringer
	path() string
}

// asked is what was sent, as text. It is only needed for a difference.
type asked struct {
	method  string
	request proto.Message
}

func (a asked) path() string { return a.method }

func (a asked) String() string { return a.method + " " + show(a.request) }

type askedRaw struct {
	method string
	bytes  []byte
}

func (a askedRaw) path() string { return a.method }

func (a askedRaw) String() string {
	return fmt.Sprintf("%s raw %x", a.method, a.bytes[:min(len(a.bytes), 60)])
}

func (s *sequence) both(what request, call func(*side) answer) [2]answer {
	s.pair.requests++
	if *verbose {
		fmt.Println(s.seed, s.caller, what)
	}
	answers := [2]answer{call(s.pair.sides[0]), call(s.pair.sides[1])}
	equal := answers[0].status == answers[1].status && len(answers[0].messages) == len(answers[1].messages)
	for i := 0; equal && i < len(answers[0].messages); i++ {
		equal = proto.Equal(answers[0].messages[i], answers[1].messages[i])
	}
	if !equal && !s.pair.excuses(what.path(), answers) {
		s.pair.differ(s, fmt.Sprintf("as %q: %s", s.caller, what), answers[0].String(), answers[1].String())
	}
	return answers
}

func (s *sequence) outgoing(side *side) context.Context {
	sent := metadata.MD{}
	if s.random.Intn(20) == 0 {
		sent.Set("hasleader", "true")
	}
	if token := side.tokens[s.caller]; token != "" {
		sent.Set("token", token)
	}
	return metadata.NewOutgoingContext(context.Background(), sent)
}

type rawCodec struct{}

func (rawCodec) Marshal(v any) ([]byte, error) { return v.([]byte), nil }
func (rawCodec) Unmarshal(data []byte, v any) error {
	*(v.(*[]byte)) = append([]byte(nil), data...)
	return nil
}
func (rawCodec) Name() string { return "proto" }

var _ encoding.Codec = rawCodec{}
