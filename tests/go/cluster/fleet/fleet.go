// Package fleet starts and stops the processes of a cluster: members of both kinds with the same flags.
package fleet

import (
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"
)

// Kind is the program that a member runs.
type Kind string

const (
	Go      Kind = "go"
	Quorate Kind = "quorate"
)

// Other returns the other kind.
func (k Kind) Other() Kind {
	if k == Go {
		return Quorate
	}
	return Go
}

// ElectionTimeout is longer than usual, because on a busy machine leaders would often lose their followers.
const ElectionTimeout = 3 * time.Second

// MemberFlags make elections rare and snapshots frequent, like those of tests/harness/loaded-cluster.
func MemberFlags() []string {
	return []string{fmt.Sprintf("--election-timeout=%d", ElectionTimeout.Milliseconds()), "--snapshot-count=100", "--snapshot-catchup-entries=50"}
}

// Fleet holds all processes of a run and the location of their data.
type Fleet struct {
	// Etcd is the Go program. Script is Quorate's script, which Node runs.
	Etcd, Script, Dir, Token string
	// Flags are passed to every member.
	Flags []string

	mu      sync.Mutex
	members []*Member
}

// NewMember creates a member with ports of its own. It does not start it.
func (f *Fleet) NewMember(name string, kind Kind) *Member {
	peer := fmt.Sprintf("127.0.0.1:%d", FreePort())
	m := &Member{
		Name: name, Kind: kind, fleet: f,
		Client: fmt.Sprintf("127.0.0.1:%d", FreePort()),
		Peer:   peer, Advertised: peer,
		DataDir: filepath.Join(f.Dir, name),
		LogPath: filepath.Join(f.Dir, name+".log"),
	}
	f.mu.Lock()
	f.members = append(f.members, m)
	f.mu.Unlock()
	return m
}

// InitialCluster returns the value of `--initial-cluster` for these members.
func InitialCluster(members []*Member) string {
	var parts []string
	for _, m := range members {
		parts = append(parts, m.Name+"="+m.AdvertisedURL())
	}
	return strings.Join(parts, ",")
}

// KillAll kills all remaining processes.
func (f *Fleet) KillAll() {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, m := range f.members {
		m.Signal(syscall.SIGKILL)
	}
}

// guard kills all processes if this one is told to stop, or if its parent is gone.
func (f *Fleet) guard() {
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP)
	parent := os.Getppid()
	go func() {
		for {
			select {
			case <-signals:
			case <-time.After(500 * time.Millisecond):
				if os.Getppid() == parent {
					continue
				}
			}
			f.KillAll()
			os.Exit(130)
		}
	}()
}

const firstPort, portCount = 20_000, 10_000

var (
	portLock sync.Mutex
	// claims keeps the sockets from being collected as garbage, which would close them.
	claims []net.PacketConn
)

// FreePort returns a port that belongs to this process until it ends, so that a member that was stopped finds it free
// again. Other processes learn that from a UDP socket on the port of the same number. Systems give outgoing connections
// higher ports.
func FreePort() int {
	portLock.Lock()
	defer portLock.Unlock()
	for {
		port := firstPort + rand.IntN(portCount)
		address := fmt.Sprintf("127.0.0.1:%d", port)
		claim, err := net.ListenPacket("udp", address)
		if err != nil {
			continue
		}
		if listener, err := net.Listen("tcp", address); err == nil {
			listener.Close()
			claims = append(claims, claim)
			return port
		}
		claim.Close()
	}
}

// Member is a process that can be stopped and started again on its data directory.
type Member struct {
	Name         string
	Kind         Kind
	Client, Peer string // host:port
	// Advertised is the address that the other members use: that of a proxy, or `Peer`.
	Advertised string
	DataDir    string
	LogPath    string

	fleet   *Fleet
	mu      sync.Mutex
	command *exec.Cmd
	gone    chan struct{}
}

func (m *Member) PeerURL() string       { return "http://" + m.Peer }
func (m *Member) AdvertisedURL() string { return "http://" + m.Advertised }
func (m *Member) ClientURL() string     { return "http://" + m.Client }
func (m *Member) String() string        { return fmt.Sprintf("%s (%s)", m.Name, m.Kind) }

// Start runs the program and does not wait until the member serves. `state` is `new` or `existing`.
func (m *Member) Start(initialCluster, state string, extra ...string) error {
	flags := []string{
		"--name=" + m.Name,
		"--data-dir=" + m.DataDir,
		"--listen-client-urls=" + m.ClientURL(),
		"--advertise-client-urls=" + m.ClientURL(),
		"--listen-peer-urls=" + m.PeerURL(),
		"--initial-advertise-peer-urls=" + m.AdvertisedURL(),
		"--initial-cluster=" + initialCluster,
		"--initial-cluster-state=" + state,
		"--quota-backend-bytes=0",
		"--initial-cluster-token=" + m.fleet.Token,
	}
	return m.Run(append(append(flags, m.fleet.Flags...), extra...))
}

// Run starts the member's program with exactly these flags.
func (m *Member) Run(flags []string) error {
	command := exec.Command(m.fleet.Etcd, flags...)
	if m.Kind == Quorate {
		command = exec.Command("node", append([]string{m.fleet.Script}, flags...)...)
	}
	log, err := os.OpenFile(m.LogPath, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	defer log.Close()
	command.Stdout, command.Stderr = log, log
	if err := command.Start(); err != nil {
		return err
	}
	gone := make(chan struct{})
	m.mu.Lock()
	m.command, m.gone = command, gone
	m.mu.Unlock()
	go func() {
		_ = command.Wait()
		close(gone)
	}()
	return nil
}

// Signal does nothing if the process has ended.
func (m *Member) Signal(signal syscall.Signal) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.command == nil {
		return
	}
	select {
	case <-m.gone:
	default:
		_ = m.command.Process.Signal(signal)
	}
}

// Gone returns a channel that is closed when the current process has ended.
func (m *Member) Gone() <-chan struct{} {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.gone
}

// Running reports whether the process runs.
func (m *Member) Running() bool {
	gone := m.Gone()
	if gone == nil {
		return false
	}
	select {
	case <-gone:
		return false
	default:
		return true
	}
}

// WaitEnd returns how the process ended, such as "0" or "signal: terminated", or "still running" after `timeout`.
func (m *Member) WaitEnd(timeout time.Duration) string {
	select {
	case <-m.Gone():
		m.mu.Lock()
		defer m.mu.Unlock()
		state := m.command.ProcessState
		if status, ok := state.Sys().(syscall.WaitStatus); ok && status.Signaled() {
			return "signal: " + status.Signal().String()
		}
		return fmt.Sprint(state.ExitCode())
	case <-time.After(timeout):
		return "still running"
	}
}

// endTimeout is long because the machine may be busy. A member usually ends within a second or two.
const endTimeout = 2 * time.Minute

// Stop stops the process with the given signal, and kills it if it does not end.
func (m *Member) Stop(signal syscall.Signal) string {
	if m.Gone() == nil {
		return "never started"
	}
	m.Signal(signal)
	end := m.WaitEnd(endTimeout)
	if end == "still running" {
		m.Signal(syscall.SIGKILL)
		m.WaitEnd(endTimeout)
		return fmt.Sprintf("did not end within %s of %s", endTimeout, signal)
	}
	return end
}

// LogTail returns the last lines of the member's log.
func (m *Member) LogTail(lines int) string {
	all := strings.Split(strings.TrimSpace(m.Log()), "\n")
	tail := all[max(0, len(all)-lines):]
	for i, line := range tail {
		tail[i] = fmt.Sprintf("    %.400s", line)
	}
	return strings.Join(tail, "\n")
}

// Log returns the member's whole log.
func (m *Member) Log() string {
	bytes, err := os.ReadFile(m.LogPath)
	if err != nil {
		return err.Error()
	}
	return string(bytes)
}

// Kinds parses a list such as `go,quorate`.
func Kinds(text string) ([]Kind, error) {
	var kinds []Kind
	for _, part := range strings.Split(text, ",") {
		kind := Kind(part)
		if kind != Go && kind != Quorate {
			return nil, fmt.Errorf("%q is neither go nor quorate", part)
		}
		kinds = append(kinds, kind)
	}
	return kinds, nil
}

// Metric returns the sum of a metric over all its labels.
func (m *Member) Metric(name string) (float64, error) {
	answer, err := http.Get(m.ClientURL() + "/metrics")
	if err != nil {
		return 0, err
	}
	defer answer.Body.Close()
	body, err := io.ReadAll(answer.Body)
	if err != nil {
		return 0, err
	}
	sum := 0.0
	for _, line := range strings.Split(string(body), "\n") {
		if strings.HasPrefix(line, name+"{") || strings.HasPrefix(line, name+" ") {
			value, err := strconv.ParseFloat(line[strings.LastIndex(line, " ")+1:], 64)
			if err != nil {
				return 0, err
			}
			sum += value
		}
	}
	return sum, nil
}
