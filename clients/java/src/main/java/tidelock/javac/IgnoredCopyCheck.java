package tidelock.javac;

import com.sun.source.tree.ExpressionStatementTree;
import com.sun.source.tree.MethodInvocationTree;
import com.sun.source.util.JavacTask;
import com.sun.source.util.Plugin;
import com.sun.source.util.TaskEvent;
import com.sun.source.util.TaskListener;
import com.sun.source.util.TreePath;
import com.sun.source.util.TreePathScanner;
import com.sun.source.util.Trees;
import javax.lang.model.element.Element;
import javax.tools.Diagnostic;

/**
 * Makes javac reject a statement such as {@code mutex.maxHold(time);}, which has no effect. Only the compiler can tell
 * such a call from one whose result is used later. The check reads the program, and changes nothing.
 */
public final class IgnoredCopyCheck implements Plugin {
    /** Is called by javac. */
    public IgnoredCopyCheck() { }

    @Override
    public String getName() {
        return "Tidelock";
    }

    @Override
    public boolean autoStart() {
        return true;
    }

    @Override
    public void init(JavacTask task, String... args) {
        task.addTaskListener(new TaskListener() {
            @Override
            public void finished(TaskEvent event) {
                if (event.getKind() == TaskEvent.Kind.ANALYZE && event.getTypeElement() != null) {
                    Trees trees = Trees.instance(task);
                    TreePath type = trees.getPath(event.getTypeElement());
                    if (type != null) { // a package or a module has no statements
                        new Statements().scan(type, trees);
                    }
                }
            }
        });
    }

    private static final class Statements extends TreePathScanner<Void, Trees> {
        @Override
        public Void visitExpressionStatement(ExpressionStatementTree statement, Trees trees) {
            Element method = statement.getExpression() instanceof MethodInvocationTree call
                    ? trees.getElement(new TreePath(getCurrentPath(), call)) : null;
            if (method != null && method.getAnnotationMirrors().stream()
                    .anyMatch(mark -> mark.getAnnotationType().toString().equals("tidelock.CheckReturnValue"))) {
                trees.printMessage(Diagnostic.Kind.ERROR, "this statement has no effect, because "
                        + method.getSimpleName() + " returns a new object: use its result", statement,
                        getCurrentPath().getCompilationUnit());
            }
            return super.visitExpressionStatement(statement, trees);
        }
    }
}
