package dial

import (
	"net"
	"os"
	"syscall"
	"testing"
)

func TestErrorsOfThisSystem(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	_, err = net.Listen("tcp", l.Addr().String())
	if !IsInUse(err) || IsRefused(err) {
		t.Errorf("a second listener: %v", err)
	}
	// Nothing listens on the port at which a connection begins, and no other test can take that port meanwhile.
	conn, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	_, err = net.Dial("tcp", conn.LocalAddr().String())
	if !IsRefused(err) || IsInUse(err) {
		t.Errorf("a port without a listener: %v", err)
	}
	accepted, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	_ = accepted.(*net.TCPConn).SetLinger(0)
	accepted.Close()
	if _, err = conn.Read(make([]byte, 1)); !IsReset(err) || IsRefused(err) {
		t.Errorf("a dropped connection: %v", err)
	}
}

func TestErrorsOfWinsock(t *testing.T) {
	failure := func(number syscall.Errno) error { return &net.OpError{Err: os.NewSyscallError("call", number)} }
	if !IsInUse(failure(10048)) || !IsRefused(failure(10061)) || IsRefused(failure(10060)) ||
		!IsReset(failure(10053)) || !IsReset(failure(10054)) || IsReset(failure(10061)) {
		t.Error("the numbers of Winsock are not recognized")
	}
}
