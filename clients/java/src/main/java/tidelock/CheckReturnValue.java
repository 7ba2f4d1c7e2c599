package tidelock;

import java.lang.annotation.Documented;
import java.lang.annotation.ElementType;
import java.lang.annotation.Target;

/**
 * Marks a method that only returns a changed copy. A statement that ignores the result does not compile if the library
 * is on javac's class path or processor path. IDEs and Error Prone report it too.
 */
@Documented
@Target(ElementType.METHOD)
public @interface CheckReturnValue { }
