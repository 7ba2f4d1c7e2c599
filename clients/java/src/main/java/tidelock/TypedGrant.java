package tidelock;

/**
 * A grant with its function's result in typed form, as generated clients return it.
 *
 * @param <T> the type of the result
 */
public final class TypedGrant<T> extends Tidelock.Grant {
    private final T fields;

    TypedGrant(Calls calls, Hold hold, T fields) {
        super(calls, hold);
        this.fields = fields;
    }

    /** {@return the recipe's own fields of the result} */
    public T fields() {
        return fields;
    }
}
