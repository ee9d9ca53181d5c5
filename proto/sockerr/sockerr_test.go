package sockerr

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
	if !InUse(err) || Refused(err) {
		t.Errorf("a second listener: %v", err)
	}
	// Nothing listens on the port at which a connection begins, and no other test can take that port meanwhile.
	conn, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	_, err = net.Dial("tcp", conn.LocalAddr().String())
	if !Refused(err) || InUse(err) {
		t.Errorf("a port without a listener: %v", err)
	}
	accepted, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	_ = accepted.(*net.TCPConn).SetLinger(0)
	accepted.Close()
	if _, err = conn.Read(make([]byte, 1)); !Reset(err) || Refused(err) {
		t.Errorf("a dropped connection: %v", err)
	}
}

func TestErrorsOfWinsock(t *testing.T) {
	failure := func(number syscall.Errno) error { return &net.OpError{Err: os.NewSyscallError("call", number)} }
	if !InUse(failure(10048)) || !Refused(failure(10061)) || Refused(failure(10060)) ||
		!Reset(failure(10053)) || !Reset(failure(10054)) || Reset(failure(10061)) {
		t.Error("the numbers of Winsock are not recognized")
	}
}
