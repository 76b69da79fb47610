"""Unpacks packages of any Debian release into a directory. It needs apt, but no root, and installs nothing."""
import fnmatch
import glob
import os
import shutil
import subprocess
import sys
import time

MIRROR = "http://deb.debian.org/debian"
KEYRING = "/usr/share/keyrings/debian-archive-keyring.gpg"
# Its packages may go on to their next versions at any time.
UNRELEASED_SUITE = "forky"
# Seconds between the attempts of a download.
RETRY_PAUSES = [5, 30]


class Missing(Exception):
    """Something is not here or cannot be installed; the text says why."""


class DownloadFailed(Missing):
    """Another attempt may succeed."""


class Superseded(Missing):
    """The mirror has answered, and no longer offers the version."""


def with_retries(download):
    for pause in RETRY_PAUSES:
        try:
            return download()
        except DownloadFailed as reason:
            print(f"{reason}\nTrying again in {pause} s.", file=sys.stderr)
            time.sleep(pause)
    return download()


def unpack(suite, packages, final):
    """Unpacks packages and all that they need into the new directory `final`. A package is NAME or NAME=PATTERN."""
    for needed in ("apt-get", "dpkg"):
        if not shutil.which(needed):
            raise Missing(f"there is no {needed}")
    if not os.path.exists(KEYRING):
        raise Missing("the package debian-archive-keyring is missing")
    work = final + ".part"
    shutil.rmtree(work, ignore_errors=True)
    # An apt of its own, which knows of no installed package and of one source.
    for folder in ("lists/partial", "archives/partial", "root"):
        os.makedirs(os.path.join(work, folder))
    with open(os.path.join(work, "sources.list"), "w") as file:
        file.write(f"deb [signed-by={KEYRING}] {MIRROR} {suite} main\n")
    open(os.path.join(work, "status"), "w").close()
    settings = {
        "Dir::State": work, "Dir::State::status": f"{work}/status", "Dir::Cache": work,
        "Dir::Etc::SourceList": f"{work}/sources.list", "Dir::Etc::SourceParts": "/dev/null",
        "Dir::Etc::Preferences": "/dev/null", "Dir::Etc::PreferencesParts": "/dev/null",
        "Acquire::Languages": "none", "Acquire::Retries": "3", "APT::Update::Error-Mode": "any",
        "APT::Install-Recommends": "false", "APT::Sandbox::User": "root", "Debug::NoLocking": "true"}
    options = [f"-o{name}={value}" for name, value in settings.items()]
    apt = ["apt-get", "-q", "-y", *options]
    run([*apt, "update"])
    for name, _, version in (package.partition("=") for package in packages):
        if suite == UNRELEASED_SUITE and version and not fnmatch.filter(run(["apt-cache", *options, "madison", name]).split(), version):
            shutil.rmtree(work)
            raise Superseded(f"Debian {suite} no longer has {name} {version}")
    run([*apt, "install", "--download-only", *packages])
    for archive in sorted(glob.glob(f"{work}/archives/*.deb")):
        run(["dpkg", "-x", archive, f"{work}/root"])
    os.rename(f"{work}/root", final)
    shutil.rmtree(work)


def run(command):
    done = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    if done.returncode:
        reasons = [line for line in done.stdout.splitlines() if line.startswith(("E:", "dpkg"))] or [done.stdout[-300:]]
        raise DownloadFailed(reasons[0])
    return done.stdout
