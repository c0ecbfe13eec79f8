package deploy

import (
	"path/filepath"
	"strings"
	"testing"
)

func TestKubernetes_CertificatePatchFitsStatefulSet(t *testing.T) {
	var patch struct {
		Spec struct {
			Template struct {
				Spec struct {
					Containers []struct {
						Name         string
						Env          []struct{ Name, Value string }
						VolumeMounts []struct {
							Name      string
							MountPath string `yaml:"mountPath"`
						} `yaml:"volumeMounts"`
					}
					Volumes []struct {
						Name string
						CSI  struct {
							Attributes map[string]string `yaml:"volumeAttributes"`
						}
					}
				}
			}
		}
	}
	readYAML(t, "kubernetes/own-certificates/patch.yaml", &patch)
	pod := patch.Spec.Template.Spec
	if len(pod.Containers) != 1 || len(pod.Volumes) != 1 || len(pod.Containers[0].VolumeMounts) != 1 {
		t.Fatalf("%+v", pod)
	}
	c, volume := pod.Containers[0], pod.Volumes[0]
	mount := c.VolumeMounts[0]
	if c.Name != "holdfast" || mount.Name != volume.Name { // a patch merges containers by their names
		t.Errorf("container %s mounts %s, the volume is %s", c.Name, mount.Name, volume.Name)
	}
	settings := map[string]string{"HOLDFAST_NODE_ID": "holdfast-0", "HOLDFAST_CLUSTER_CA_ONLY": "true"}
	for _, e := range c.Env {
		if filepath.Dir(e.Value) != mount.MountPath {
			t.Errorf("%s is not below %s", e.Name, mount.MountPath)
		}
		settings[e.Name] = e.Value
	}
	accepted(t, settings, "--cluster-addr", "127.0.0.1:0", "--gossip-addr", "127.0.0.1:0")

	set, _ := theStatefulSet(t)
	attribute := func(name string) string { return volume.CSI.Attributes["csi.cert-manager.io/"+name] }
	if !strings.HasPrefix(attribute("dns-names"), "${POD_NAME}."+set.Spec.ServiceName+".") || attribute("key-usages") != "server auth,client auth" {
		t.Errorf("nodes refuse a certificate with %v", volume.CSI.Attributes)
	}
}
