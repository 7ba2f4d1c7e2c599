package suites;

import org.junit.platform.engine.DiscoverySelector;
import org.junit.platform.engine.TestExecutionResult;
import org.junit.platform.engine.discovery.DiscoverySelectors;
import org.junit.platform.engine.support.descriptor.MethodSource;
import org.junit.platform.launcher.TestExecutionListener;
import org.junit.platform.launcher.TestIdentifier;
import org.junit.platform.launcher.core.LauncherDiscoveryRequestBuilder;
import org.junit.platform.launcher.core.LauncherFactory;

/** Runs CLASS or CLASS#METHOD, and prints "RESULT status method message" for each test. */
public final class Runner implements TestExecutionListener {
    @Override
    public void executionFinished(TestIdentifier test, TestExecutionResult result) {
        if (!test.isTest() && result.getStatus() == TestExecutionResult.Status.SUCCESSFUL) {
            return;
        }
        String method = test.getSource().filter(MethodSource.class::isInstance)
                .map(source -> ((MethodSource) source).getMethodName()).orElse("*");
        result.getThrowable().ifPresent(Throwable::printStackTrace);
        System.out.println("\nRESULT " + result.getStatus() + " " + method + " "
                + result.getThrowable().map(Throwable::toString).orElse("").replace('\n', ' '));
    }

    public static void main(String[] arguments) {
        String name = arguments[0];
        DiscoverySelector selector = name.contains("#") ? DiscoverySelectors.selectMethod(name)
                : DiscoverySelectors.selectClass(name);
        try {
            LauncherFactory.create().execute(LauncherDiscoveryRequestBuilder.request().selectors(selector)
                    .configurationParameter("junit.jupiter.execution.timeout.default", "5m").build(), new Runner());
        } finally {
            ProcessHandle.current().children().forEach(ProcessHandle::destroyForcibly);
        }
        System.exit(0);
    }
}
