#!/usr/bin/env python3
"""The objects that the Helm chart renders.

container_test.py checks those of the default values, and kubernetes_test.py runs them.
"""

import json
import tomllib
import unittest
from typing import Any

import yaml

from scripts.kubernetes_manifest import CHART, MANIFEST, HelmError, generated, helm
from tests.support.broker import troupe

Objects = dict[tuple[str, str], Any]


def objects_in(text: str) -> Objects:
    return {(x["kind"], x["metadata"]["name"]): x for x in yaml.safe_load_all(text) if x}


def rendered(release: str = "plant", **values: object) -> Objects:
    return objects_in(helm("template", release, CHART, values=json.dumps(values)))


class Chart(unittest.TestCase):
    maxDiff = None

    def test_helm_lint_has_no_warning(self) -> None:
        self.assertIn("0 chart(s) failed", helm("lint", "--strict", CHART))

    def test_the_chart_has_the_version_of_the_program(self) -> None:
        chart = yaml.safe_load((CHART / "Chart.yaml").read_text())
        self.assertEqual(chart["version"], chart["appVersion"])
        self.assertIn(chart["version"], troupe("--version").stdout)

    def test_the_manifest_has_the_objects_of_the_chart(self) -> None:
        self.assertEqual(objects_in(MANIFEST.read_text()), objects_in(generated()),
                         "run python3 -m scripts.kubernetes_manifest")

    def test_values_reach_their_objects(self) -> None:
        placement = {"nodeSelector": {"disk": "ssd"}, "tolerations": [{"operator": "Exists"}]}
        volume, mount = {"name": "x", "emptyDir": {}}, {"name": "x", "mountPath": "/x"}
        objects = rendered(
            image={"repository": "hub.test/troupe", "tag": "1.10", "pullSecrets": [{"name": "k"}]},
            storage={"replicas": 5, "size": "1Ti", "storageClass": "fast", **placement,
                     "stopWaitSeconds": 500, "zoneLookup": False},
            edge={"replicas": 0}, secrets={"tls": "public"}, drainSeconds=600,
            extraVolumes=[volume], extraVolumeMounts=[mount], firmwareUrl="https://iot.test",
            extraConfig="\ufeffallow_anonymous = false\r\n[mqtt]\r\nmax_inflight = 7\r\n")
        self.assertEqual({"plant", "plant-api", "mqtt"}, {name for _, name in objects})
        self.assertEqual({"app": "plant"}, objects["Service", "mqtt"]["spec"]["selector"])
        config = tomllib.loads(objects["ConfigMap", "plant"]["data"]["troupe.toml"])
        self.assertEqual((False, 7, 5, "https://iot.test"), (
            config["allow_anonymous"], config["mqtt"]["max_inflight"],
            config["cluster"]["discovery_nodes"], config["devices"]["files"]["public_url"]))
        nodes = objects["StatefulSet", "plant"]["spec"]
        claim = nodes["volumeClaimTemplates"][0]["spec"]
        self.assertEqual((5, "fast", {"storage": "1Ti"}), (
            nodes["replicas"], claim["storageClassName"], claim["resources"]["requests"]))
        pod = nodes["template"]["spec"]
        expected = {**placement, "imagePullSecrets": [{"name": "k"}],
                    "terminationGracePeriodSeconds": 630}
        self.assertEqual(expected, {key: pod[key] for key in expected})
        container, = pod["containers"]
        self.assertEqual(("hub.test/troupe:1.10", volume, mount),
                         (container["image"], pod["volumes"][-1], container["volumeMounts"][-1]))
        self.assertEqual(["plant-ca", "public", "plant-nodes", "plant-users"],
                         [x["secret"]["secretName"] for x in pod["volumes"] if "secret" in x])

    def test_a_repository_keeps_its_own_tag_or_digest(self) -> None:
        version = yaml.safe_load((CHART / "Chart.yaml").read_text())["appVersion"]
        for name, tag in (("hub.test:5000/troupe", f":{version}"), ("hub.test/troupe:7", ""),
                          ("troupe@sha256:0a", "")):
            pod = rendered(image={"repository": name})["StatefulSet", "plant"]["spec"]["template"]
            self.assertEqual(name + tag, pod["spec"]["containers"][0]["image"])

    def test_storing_pods_keep_apart_beside_the_affinity_of_the_operator(self) -> None:
        key, own = "requiredDuringSchedulingIgnoredDuringExecution", {"topologyKey": "rack"}
        objects = rendered(storage={"affinity": {"podAntiAffinity": {key: [own]}}})
        affinity = objects["StatefulSet", "plant"]["spec"]["template"]["spec"]["affinity"]
        self.assertEqual(["rack", "kubernetes.io/hostname"],
                         [x["topologyKey"] for x in affinity["podAntiAffinity"][key]])

    def test_no_role_is_needed_where_kubernetes_gives_a_pod_its_zone(self) -> None:
        for version, has_role in (("1.34.3-eks-1", True), ("1.35.0-gke.1", False)):
            text = helm("template", "plant", CHART, f"--kube-version={version}")
            self.assertEqual([has_role] * 2, [x in text for x in ("ClusterRole", "initContainers")])

    def test_a_load_balancer_has_the_port_without_tls_only_on_request(self) -> None:
        def ports(**service: object) -> list[int]:
            objects = rendered(service={"type": "LoadBalancer", **service})
            return [x["port"] for x in objects["Service", "mqtt"]["spec"]["ports"]]

        self.assertEqual([8883, 18080], ports())
        self.assertEqual([1883, 8883, 18080, 8084],
                         ports(exposePlaintext=True, extraPorts=[{"name": "wss", "port": 8084}]))

    def test_a_new_configuration_restarts_the_pods_but_scaling_does_not(self) -> None:
        first, scaled, changed = (x["StatefulSet", "plant"]["spec"]["template"] for x in (
            rendered(), rendered(storage={"replicas": 4}), rendered(extraConfig="[mqtt]")))
        self.assertEqual(first, scaled)
        self.assertNotEqual(first, changed)

    def test_a_copy_for_each_subscription_is_sent_unless_the_operator_chooses(self) -> None:
        name = "TROUPE_MQTT__COPY_PER_SUBSCRIPTION"

        def copies(objects: Objects) -> list[str]:
            return [variable["value"] for (kind, _), x in objects.items() if kind == "StatefulSet"
                    for variable in x["spec"]["template"]["spec"]["containers"][0]["env"]
                    if variable["name"] == name]

        self.assertEqual(["all"] * 2, copies(rendered()))
        self.assertEqual(["none"] * 2, copies(rendered(env=[{"name": name, "value": "none"}])))
        self.assertEqual([], copies(rendered(extraConfig='mqtt.copy_per_subscription = "mqtt5"')))

    def test_wrong_values_are_named(self) -> None:
        self.assertRaisesRegex(HelmError, "replicas", rendered, storage={"replicas": 2})
        self.assertRaisesRegex(HelmError, "replicaCount", rendered, replicaCount=3)
        self.assertRaisesRegex(HelmError, "service.name", rendered, "mqtt")
        self.assertRaisesRegex(HelmError, "host name", rendered, "a.b")


if __name__ == "__main__":
    unittest.main()
