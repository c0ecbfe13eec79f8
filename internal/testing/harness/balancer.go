package harness

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// StartBalancer runs haproxy, nginx, caddy, or apache2 in front of three nodes, and returns its address without waiting for it.
// It uses the file in the directory "samples", and replaces only the addresses. The program's files and its log go into dir.
func StartBalancer(children *Children, name, samples, dir string, nodes []string) (addr string, err error) {
	program, err := Program(name)
	if err != nil {
		return "", err
	}
	free, err := FreeAddrs(2)
	if err != nil {
		return "", err
	}
	addr, bind := free[0], free[0]
	// nginx and Apache can't read addresses from the environment, and their samples are parts of a main file.
	site, main := filepath.Join(dir, name+"-site.conf"), filepath.Join(dir, name+".conf")
	include := func(sample, mainText string) error {
		text, err := os.ReadFile(filepath.Join(samples, sample))
		replace := strings.NewReplacer("listen 8000", "listen "+addr, "Listen 8000", "Listen "+addr, "*:8000", addr,
			"127.0.0.1:8081", nodes[0], "127.0.0.1:8082", nodes[1], "127.0.0.1:8083", nodes[2])
		return errors.Join(err, os.WriteFile(site, []byte(replace.Replace(string(text))), 0o600), os.WriteFile(main, []byte(mainText), 0o600))
	}
	var args []string
	switch name {
	case "haproxy":
		args = []string{"-db", "-f", filepath.Join(samples, "haproxy.cfg")}
	case "caddy":
		args, bind = []string{"run", "--adapter", "caddyfile", "--config", filepath.Join(samples, "Caddyfile")}, "http://"+addr
	case "nginx":
		args, err = []string{"-p", dir, "-c", main, "-e", "stderr"}, include("nginx.conf", NginxMain(dir, site))
	case "apache2":
		args, err = []string{"-d", dir, "-f", main, "-X"}, include("apache.conf", apacheMain(dir, site)) // -X: one process
	}
	if err != nil {
		return "", err
	}
	cmd := exec.Command(program, args...)
	cmd.Env = append(os.Environ(), "HOLDFAST_BIND="+bind, "HOLDFAST_STATS="+free[1], "HOME="+dir, "XDG_DATA_HOME="+dir, "XDG_CONFIG_HOME="+dir,
		"HOLDFAST_N1="+nodes[0], "HOLDFAST_N2="+nodes[1], "HOLDFAST_N3="+nodes[2])
	log, err := os.Create(filepath.Join(dir, name+".log"))
	if err != nil {
		return "", err
	}
	defer log.Close()
	cmd.Stdout, cmd.Stderr = log, log
	_, err = children.Run(cmd)
	return addr, err
}

// AwaitUse waits until the load balancer at addr has sent a request to each of the nodes with the given ids.
func AwaitUse(ctx context.Context, addr string, ids ...string) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+addr+"/livez", nil)
	if err != nil {
		return err
	}
	request.Close = true
	client := http.Client{Timeout: 10 * time.Second}
	unused := slices.Clone(ids)
	return Poll(ctx, 30*time.Second, func() error {
		response, err := client.Do(request)
		if err != nil {
			return err
		}
		defer response.Body.Close()
		unused = slices.DeleteFunc(unused, func(id string) bool { return id == response.Header.Get("Holdfast-Node") })
		if len(unused) > 0 {
			return fmt.Errorf("the load balancer sends no request to %s", strings.Join(unused, ", "))
		}
		return nil
	})
}

// NginxMain returns a main configuration that includes the given file inside the http block, as Debian's nginx.conf does with
// the files in conf.d. nginx then runs as a single process, without a master.
func NginxMain(dir, file string) string {
	return strings.ReplaceAll("daemon off; master_process off; user daemon daemon; pid DIR/pid; error_log stderr; events { worker_connections 4096; }\n"+
		"http { client_body_temp_path DIR/b; proxy_temp_path DIR/p;\n"+
		"fastcgi_temp_path DIR/f; uwsgi_temp_path DIR/u; scgi_temp_path DIR/s; include "+file+"; }\n", "DIR", dir)
}

// apacheMain returns a main configuration that includes the given file. It loads the modules that the file needs, besides
// those that Debian's apache2.conf always loads.
func apacheMain(dir, file string) string {
	text := "ServerName localhost\nPidFile " + dir + "/pid\nErrorLog /dev/stderr\n"
	for _, module := range []string{"mpm_event", "authz_core", "alias", "headers", "slotmem_shm", "proxy", "proxy_http", "proxy_balancer", "lbmethod_byrequests"} {
		text += "LoadModule " + module + "_module /usr/lib/apache2/modules/mod_" + module + ".so\n"
	}
	return text + "Include " + file + "\n"
}
