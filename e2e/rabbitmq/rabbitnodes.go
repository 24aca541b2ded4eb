package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"time"
)

// The ports of RabbitMQ, on 127.0.0.1. Each node adds its number to the first two.
const (
	amqpPort         = 25671
	distributionPort = 26671
	portMapperPort   = 24369
)

const rabbitStartLimit = 3 * time.Minute

// rabbitNodes are the processes of a RabbitMQ cluster with its default settings.
type rabbitNodes struct {
	prefix, folder, password string
	portMapper               *exec.Cmd
	servers                  []*exec.Cmd
}

func nodeName(node int) string { return fmt.Sprintf("bench%d@localhost", node) }

// start returns when all nodes have joined the cluster. The caller must call stop, also after an error.
func (r *rabbitNodes) start(ctx context.Context) (err error) {
	if r.folder, err = os.MkdirTemp("", "dms-rabbitmq-"); err != nil {
		return err
	}
	r.password = rand.Text()
	if err := os.WriteFile(filepath.Join(r.folder, ".erlang.cookie"), []byte(rand.Text()), 0o400); err != nil {
		return err
	}
	if r.portMapper, err = r.launch("epmd.log", r.command(ctx, "bin/epmd")); err != nil {
		return err
	}
	for node := range nodes {
		if err := r.startNode(ctx, node); err != nil {
			return err
		}
	}
	ctx, cancel := context.WithTimeout(ctx, rabbitStartLimit)
	defer cancel()
	for node := range nodes {
		steps := [][]string{{"wait", "--timeout", "120", filepath.Join(r.folder, nodeName(node), "pid")}}
		if node > 0 {
			steps = append(steps, []string{"join_cluster", nodeName(0)})
		}
		for _, args := range steps {
			ctl := r.command(ctx, "lib/rabbitmq/sbin/rabbitmqctl", append([]string{"--node", nodeName(node)}, args...)...)
			if out, err := ctl.CombinedOutput(); err != nil {
				log, _ := os.ReadFile(filepath.Join(r.folder, nodeName(node)+".log")) // only adds detail
				return fmt.Errorf("rabbitmqctl %s: %w\n%s\n%s", args[0], err, out, log)
			}
		}
	}
	return nil
}

func (r *rabbitNodes) startNode(ctx context.Context, node int) error {
	dir := filepath.Join(r.folder, nodeName(node))
	config := fmt.Sprintf("listeners.tcp.1 = 127.0.0.1:%d\ndefault_user = bench\ndefault_pass = %s\nlog.file.level = warning\n", amqpPort+node, r.password)
	if err := errors.Join(os.Mkdir(dir, 0o700), os.WriteFile(filepath.Join(dir, "rabbitmq.conf"), []byte(config), 0o600)); err != nil {
		return err
	}
	server := r.command(ctx, "lib/rabbitmq/sbin/rabbitmq-server")
	server.Env = append(server.Env,
		"RABBITMQ_NODENAME="+nodeName(node), "RABBITMQ_DIST_PORT="+strconv.Itoa(distributionPort+node),
		"RABBITMQ_CONFIG_FILE="+filepath.Join(dir, "rabbitmq.conf"), "RABBITMQ_PID_FILE="+filepath.Join(dir, "pid"),
		"RABBITMQ_MNESIA_BASE="+dir, "RABBITMQ_LOG_BASE="+dir, "RABBITMQ_ENABLED_PLUGINS_FILE="+filepath.Join(dir, "plugins"),
		"RUNNING_UNDER_SYSTEMD=1") // the script then replaces itself with the server, so that its process can be measured
	server, err := r.launch(nodeName(node)+".log", server)
	if err == nil {
		r.servers = append(r.servers, server)
	}
	return err
}

// command prepares a program of the installation. It listens only on loopback, and reads no configuration of the machine.
func (r *rabbitNodes) command(ctx context.Context, program string, args ...string) *exec.Cmd {
	const onLoopback = "-kernel inet_dist_use_interface {127,0,0,1}"
	cmd := exec.CommandContext(ctx, filepath.Join(r.prefix, program), args...)
	cmd.Env = []string{
		"PATH=" + filepath.Join(r.prefix, "bin") + ":" + os.Getenv("PATH"), "HOME=" + r.folder, "LANG=C.UTF-8",
		"ERL_EPMD_ADDRESS=127.0.0.1", "ERL_EPMD_PORT=" + strconv.Itoa(portMapperPort),
		"RABBITMQ_CONF_ENV_FILE=" + filepath.Join(r.folder, "absent"),
		"RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS=" + onLoopback, "RABBITMQ_CTL_ERL_ARGS=" + onLoopback,
	}
	return cmd
}

// launch starts a command that writes to a log file. It returns nil with an error.
func (r *rabbitNodes) launch(logName string, cmd *exec.Cmd) (*exec.Cmd, error) {
	log, err := os.Create(filepath.Join(r.folder, logName))
	if err != nil {
		return nil, err
	}
	defer log.Close()
	cmd.Stdout, cmd.Stderr = log, log
	if err := cmd.Start(); err != nil {
		return nil, fmt.Errorf(`%w; install RabbitMQ with ".ci/packages rabbitmq"`, err)
	}
	return cmd, nil
}

func (r *rabbitNodes) pids() (all []int) {
	for _, server := range r.servers {
		all = append(all, server.Process.Pid)
	}
	return all
}

// stop kills the processes and deletes their data.
func (r *rabbitNodes) stop() error {
	for _, cmd := range append(r.servers, r.portMapper) {
		if cmd != nil {
			_ = cmd.Process.Kill() // it may have exited
			_ = cmd.Wait()         // reports the kill
		}
	}
	return os.RemoveAll(r.folder)
}
