package clients

import (
	"bufio"
	"fmt"
	"io"
	"os/exec"
	"testing"

	"github.com/stretchr/testify/require"
)

// Both programs take a broker, a topic and a transactional ID, and keep their default partitioners. A line of
// their input is a step of a transaction, or the key and the value of a record. They answer each with "ok".
const (
	javaProducer = `
import java.util.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.serialization.StringSerializer;

class Shop {
  public static void main(String[] args) throws Exception {
    Map<String, Object> config = Map.of("bootstrap.servers", args[0], "transactional.id", args[2], "transaction.timeout.ms", 600000);
    var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer());
    producer.initTransactions();
    for (var in = new Scanner(System.in); in.hasNextLine(); System.out.println("ok")) {
      var words = in.nextLine().split(" ", 2);
      switch (words[0]) {
        case "begin" -> producer.beginTransaction();
        case "flush" -> producer.flush();
        case "commit" -> producer.commitTransaction();
        case "abort" -> producer.abortTransaction();
        default -> producer.send(new ProducerRecord<>(args[1], words[0], words[1]));
      }
    }
  }
}`
	pythonProducer = `
import sys
from confluent_kafka import Producer

p = Producer({"bootstrap.servers": sys.argv[1], "transactional.id": sys.argv[3], "transaction.timeout.ms": 600000})
p.init_transactions()
steps = {"begin": p.begin_transaction, "flush": p.flush, "commit": p.commit_transaction, "abort": p.abort_transaction}
for line in sys.stdin:
    word, _, value = line.strip().partition(" ")
    if word in steps:
        steps[word]()
    else:
        p.produce(sys.argv[2], key=word, value=value)
    print("ok", flush=True)`
)

// producer is one of these programs. It runs until the test ends.
type producer struct {
	t    *testing.T
	name string
	in   io.Writer
	out  *bufio.Scanner
	sent int
}

func startProducer(t *testing.T, name, program string, args ...string) *producer {
	cmd := exec.CommandContext(t.Context(), program, append(args, name)...)
	cmd.Stderr = t.Output()
	in, err := cmd.StdinPipe()
	require.NoError(t, err)
	out, err := cmd.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() }) // it is killed
	return &producer{t: t, name: name, in: in, out: bufio.NewScanner(out)}
}

func (p *producer) do(line string) {
	_, err := fmt.Fprintln(p.in, line)
	require.NoError(p.t, err)
	require.True(p.t, p.out.Scan(), "%s has ended at %q", p.name, line)
	require.Equal(p.t, "ok", p.out.Text())
}

// write begins a transaction, and returns when the values are in the log, each with a record key of its own.
func (p *producer) write(values ...string) {
	p.do("begin")
	for _, value := range values {
		p.sent++
		p.do(fmt.Sprintf("record-%d %s", p.sent, value))
	}
	p.do("flush")
}

func (p *producer) commit(values ...string) {
	p.write(values...)
	p.do("commit")
}
