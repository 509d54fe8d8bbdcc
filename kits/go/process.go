package polymq

import (
	"bufio"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

const (
	startTimeout = 2 * time.Minute
	stopTimeout  = 10 * time.Second
	logBytesMax  = 16 << 10
)

const installHint = "Unpack Polymq's self-contained archive, which `npm run release -- archive` builds in a clone. " +
	"Then add its bin folder to PATH, or set POLYMQ_KIT_COMMAND to the path of bin/polymq"

// process is a running `polymq dev --private`. It exits when its standard input closes, even after a SIGKILL here.
type process struct {
	command *exec.Cmd
	input   io.Closer
	log     logTail
	once    sync.Once
	ready   struct{ KeepOpen *pause }
}

// pause is what POLYMQ_KEEP_OPEN_SECONDS asks for after a failure.
type pause struct {
	Seconds int
	Notice  string
}

var hasPaused atomic.Bool

// startProcess waits for the line that the broker prints when it is ready, and decodes it into ready.
func startProcess(flags []string, ready any) (*process, error) {
	words := slices.Concat(brokerCommand(), []string{"dev", "--private"}, flags)
	p := &process{command: exec.Command(words[0], words[1:]...)}
	p.command.Env = slices.DeleteFunc(os.Environ(), isIgnoredVariable)
	p.command.Stderr = &p.log
	p.command.WaitDelay = stopTimeout
	output, err := p.command.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if p.input, err = p.command.StdinPipe(); err != nil {
		return nil, err
	}
	if err := p.command.Start(); err != nil {
		return nil, fmt.Errorf("%w. %s", err, installHint)
	}
	lines := make(chan string, 1)
	go func() {
		line, _ := bufio.NewReader(output).ReadString('\n') // After an error, the line does not decode.
		lines <- line
	}()
	var line string
	select {
	case line = <-lines:
		if json.Unmarshal([]byte(line), ready) == nil && json.Unmarshal([]byte(line), &p.ready) == nil {
			return p, nil
		}
	case <-time.After(startTimeout):
		line = fmt.Sprintf("It was not ready within %v.\n", startTimeout)
	}
	p.stop()
	return nil, fmt.Errorf("%s: %v\n%s%s", p.command.Path, p.command.ProcessState, line, &p.log)
}

// brokerCommand bypasses the batch file of the archive for Windows. cmd.exe would misread paths with spaces
// or ampersands, and killing it would leave the broker running.
func brokerCommand() []string {
	name := cmp.Or(os.Getenv("POLYMQ_KIT_COMMAND"), "polymq")
	if path, err := exec.LookPath(name); err == nil && strings.EqualFold(filepath.Ext(path), ".cmd") {
		root := filepath.Dir(filepath.Dir(path))
		node := filepath.Join(root, "runtime", "node.exe")
		if _, err := os.Stat(node); err == nil {
			return []string{node, filepath.Join(root, "dist", "app", "main.js")}
		}
	}
	return []string{name}
}

func (p *process) keepOpen() {
	wanted := p.ready.KeepOpen
	if wanted == nil || hasPaused.Swap(true) {
		return
	}
	fmt.Fprint(os.Stderr, wanted.Notice)
	// `go test ./...` holds a package's output back until its tests have ended.
	name := "/dev/tty"
	if runtime.GOOS == "windows" {
		name = "CONOUT$"
	}
	if terminal, err := os.OpenFile(name, os.O_WRONLY, 0); err == nil {
		fmt.Fprint(terminal, wanted.Notice)
		_ = terminal.Close()
	}
	time.Sleep(time.Duration(wanted.Seconds) * time.Second)
}

func isIgnoredVariable(entry string) bool {
	name, _, _ := strings.Cut(strings.ToUpper(entry), "=")
	return name == "NODE_OPTIONS" || strings.HasSuffix(name, "_PROXY")
}

// stop ignores errors, which say only that the process had already ended, or how.
func (p *process) stop() {
	p.once.Do(func() {
		_ = p.input.Close()
		kill := time.AfterFunc(stopTimeout, func() { _ = p.command.Process.Kill() })
		defer kill.Stop()
		_ = p.command.Wait()
	})
}

// logTail keeps the end of the broker's log.
type logTail struct {
	mutex sync.Mutex
	bytes []byte
}

func (l *logTail) Write(chunk []byte) (int, error) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	l.bytes = append(l.bytes, chunk...)
	l.bytes = l.bytes[max(0, len(l.bytes)-logBytesMax):]
	return len(chunk), nil
}

func (l *logTail) String() string {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	return string(l.bytes)
}

func (l *logTail) clear() {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	l.bytes = nil
}
