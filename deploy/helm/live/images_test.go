package live

import (
	"archive/tar"
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"math/big"
	"os"
	"regexp"
	"strings"
	"time"
)

const repository = "registry.example.com/holdfast-test"

// buildImages builds the images of this checkout, of the newest release, and of the load, and puts them on every machine of the
// cluster. Their tags contain the name of the namespace, so that no machine uses those of an earlier run.
func (c *cluster) buildImages() {
	arch := c.kubectl("get", "nodes", "-o", "jsonpath={.items[0].status.nodeInfo.architecture}")
	linux := []string{"env", "CGO_ENABLED=0", "GOOS=linux", "GOARCH=" + arch}
	c.run(append(linux, "go", "build", "-C", c.root, "-o", c.path("current"), "./cmd/holdfast")...)
	c.run(append(linux, "go", "build", "-C", c.root+"/deploy/helm", "-o", c.path("load"), "./live/load")...)
	c.run(append(linux, c.root+"/scripts/build-released", c.path("previous"))...)

	loader := os.Getenv("HOLDFAST_TEST_LOAD_IMAGE")
	if name, isKind := strings.CutPrefix(c.context, "kind-"); loader == "" && isKind {
		loader = "kind load image-archive --name " + name
	}
	if loader == "" {
		c.t.Fatal("set HOLDFAST_TEST_LOAD_IMAGE to a command that takes an image's tar file and puts it on every machine")
	}
	environment := regexp.MustCompile(`HOLDFAST_\w+=\S+`).FindAllString(string(c.read(c.root+"/deploy/docker/Dockerfile")), -1)
	for _, name := range []string{"current", "previous", "load"} {
		layer := c.tar(map[string][]byte{"holdfast": c.read(c.path(name))})
		config := fmt.Sprintf(`{"architecture":%q,"os":"linux","config":{"User":"65532:65532","Entrypoint":["/holdfast"],"Env":["%s"]},
			"rootfs":{"type":"layers","diff_ids":["sha256:%x"]}}`, arch, strings.Join(environment, `","`), sha256.Sum256(layer))
		manifest := fmt.Sprintf(`[{"Config":"config.json","RepoTags":["%s:%s"],"Layers":["layer.tar"]}]`, repository, c.tag(name))
		file := c.write(name+".tar", c.tar(map[string][]byte{"layer.tar": layer, "config.json": []byte(config), "manifest.json": []byte(manifest)}))
		c.run(append(strings.Fields(loader), file)...)
	}
}

func (c *cluster) tag(image string) string { return image + "-" + c.namespace }

func (c *cluster) tar(files map[string][]byte) []byte {
	var archive bytes.Buffer
	w := tar.NewWriter(&archive)
	for name, content := range files {
		c.must(w.WriteHeader(&tar.Header{Name: name, Mode: 0o755, Size: int64(len(content))}))
		_, err := w.Write(content)
		c.must(err)
	}
	c.must(w.Close())
	return archive.Bytes()
}

// certificate writes tls.crt and tls.key with the names that the chart's README asks for. It returns the private CA that has signed them.
func (c *cluster) certificate() (authority string) {
	ca := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "test CA"}, NotAfter: time.Now().AddDate(1, 0, 0),
		IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign,
	}
	leaf := &x509.Certificate{SerialNumber: big.NewInt(2), NotAfter: ca.NotAfter, DNSNames: []string{"holdfast", "localhost", "*.holdfast-nodes." + c.namespace + ".svc"}}
	caKey, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	c.must(err)
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	c.must(err)
	sign := func(certificate *x509.Certificate, owner *ecdsa.PrivateKey) []byte {
		der, err := x509.CreateCertificate(rand.Reader, certificate, ca, owner.Public(), caKey)
		c.must(err)
		return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
	}
	der, err := x509.MarshalPKCS8PrivateKey(key)
	c.must(err)
	c.write("tls.key", pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}))
	c.write("tls.crt", sign(leaf, key))
	return string(c.read(c.write("ca.crt", sign(ca, caKey))))
}
