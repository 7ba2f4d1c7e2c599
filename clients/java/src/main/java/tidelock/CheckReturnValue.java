package tidelock;

import java.lang.annotation.Documented;
import java.lang.annotation.ElementType;
import java.lang.annotation.Target;

/**
 * Marks a method that only returns a changed copy. IDEs and Error Prone report a statement that ignores it.
 */
@Documented
@Target(ElementType.METHOD)
public @interface CheckReturnValue { }
