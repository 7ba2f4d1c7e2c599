"""real_zookeeper.py -- one standalone Apache ZooKeeper server, from Debian's libzookeeper-java."""
import glob
import os
import shutil
import subprocess

from tidelock import Skip, adopt, free_port, make_folder
import zk_client as zk

JAR_DIRECTORY = "/usr/share/java"
JARS = ("zookeeper.jar", "zookeeper-jute.jar", "slf4j-api.jar", "slf4j-simple.jar", "netty-*.jar",
        "commons-cli.jar", "commons-io.jar", "snappy-java.jar", "metrics-core.jar")
JAVA_OPTIONS = ("-Xmx256m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1",
                "-Dorg.slf4j.simpleLogger.defaultLogLevel=error", "-Dzookeeper.forceSync=no",
                "-Dzookeeper.preAllocSize=1024", "-Dzookeeper.admin.enableServer=false",
                "-Dzookeeper.extendedTypesEnabled=true")


class RealZooKeeper:
    """Serves at `address` until the test ends. `properties` are Java system properties."""

    def __init__(self, properties=None):
        if not shutil.which("java") or not os.path.exists(os.path.join(JAR_DIRECTORY, JARS[0])):
            raise Skip("ZooKeeper is not installed: run sh .ci/packages ci")
        folder, port = make_folder(), free_port()
        self.address, self.log = "127.0.0.1:%d" % port, folder + "/log"
        with open(folder + "/zoo.cfg", "w", encoding="utf-8") as file:
            file.write("tickTime=2000\nmaxClientCnxns=0\ndataDir=%s/data\n"
                       "clientPortAddress=127.0.0.1\nclientPort=%d\n" % (folder, port))
        jars = [jar for name in JARS for jar in glob.glob(os.path.join(JAR_DIRECTORY, name))]
        with open(self.log, "wb") as log:
            self.process = subprocess.Popen(
                ["java", *JAVA_OPTIONS, *("-D%s=%s" % p for p in (properties or {}).items()),
                 "-cp", ":".join(jars), "org.apache.zookeeper.server.ZooKeeperServerMain",
                 folder + "/zoo.cfg"], stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        adopt(self.process.pid)
        client = zk.Client([self.address], patience=90)
        client.do(zk.CLOSE)
        client.drop()
