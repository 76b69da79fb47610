"""Another package can depend on a tagged clone, and run the example of the guide."""
import re
import subprocess

import pytest

from brokers import HERE

ROOT = HERE.parents[2]
# Vapor has a module called ConsoleKit, and the other two names are as common.
TAKEN = ["ConsoleKit", "Config", "Auth"]


@pytest.mark.long
def test_a_package_with_common_module_names_runs_the_example_of_the_guide(tmp_path):
    blocks = re.findall(r"```swift\n(.*?)```", (ROOT / "docs/embedding.md").read_text(), re.S)
    product, example = (next(block for block in blocks if words in block) for words in (".product(", "broker.connect()"))
    subprocess.run(["git", "clone", "--quiet", ROOT, tmp_path / "warren"], check=True)
    subprocess.run(["git", "-C", tmp_path / "warren", "tag", "99.0.0"], check=True)
    files = {f"Sources/{name}/{name}.swift": "" for name in TAKEN}
    files["Sources/Shop/main.swift"] = f"import WarrenBroker\n{example}print(seen)\n"
    files["Package.swift"] = f"""// swift-tools-version: 6.2
import PackageDescription
let package = Package(
    name: "shop", platforms: [.macOS(.v15)], dependencies: [.package(url: "file://{tmp_path}/warren", from: "99.0.0")],
    targets: [.executableTarget(name: "Shop", dependencies: [{product}])] + {TAKEN}.map {{ .target(name: $0) }})
""".replace("'", '"')
    for name, text in files.items():
        (tmp_path / "shop" / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / "shop" / name).write_text(text)
    run = subprocess.run(["swift", "run", "-debug-info-format", "none", "Shop"], cwd=tmp_path / "shop", capture_output=True, text=True)
    assert run.stdout == '["order 1", "order 2", "order 3"]\n', run.stderr[-3000:]
