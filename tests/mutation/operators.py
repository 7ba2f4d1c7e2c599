"""The mutation operators. They work on the text of C functions in the project's format."""
import re
from collections import namedtuple

# Replaces text[start:end]. `line` is the line of `start`.
Mutant = namedtuple("Mutant", "source line start end replacement")

SWAPS = {"<": "<=", "<=": "<", ">": ">=", ">=": ">", "==": "!=", "!=": "==", "&&": "||", "||": "&&",
         "+": "-", "-": "+", "+=": "-=", "-=": "+=", "true": "false", "false": "true", "!": ""}
SWAPPED = re.compile(r"(?<=\s)(?:[<>+-]=?|[=!]=|&&|\|\|)(?=\s)|\b(?:true|false)\b|!(?!=)")
NOT_CODE = re.compile(r"""/\*.*?\*/|//[^\n]*|"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|^#[^\n]*""",
                      re.S | re.M)
FUNCTION_BODY = re.compile(r"^\{$.*?^\}$", re.S | re.M)
ASSERTION = re.compile(r"\b(?:CHECK\w*|_Static_assert)\([^;]*;")
# A call, an assignment or an increment, but not a declaration.
STATEMENT = re.compile(r"(?:[;{}:)]|\belse)\s+(?!(?:if|for|while|switch|return|sizeof)\b)"
                       r"(?=((?:\(void\) )?\*?\w(?:[\w.\[\]]|->)*(?:\(| [-+|&]?= |\+\+|--)[^;]*;))")
# Only LeakSanitizer can detect that such a call is missing.
RELEASE = re.compile(r"\w*(?:free|_fini|_unref)\(")


def blank(match):
    return re.sub(r"[^\n]", " ", match.group())


def closing_parenthesis(code, opening):
    depth = 0
    for position in range(opening, len(code)):
        depth += {"(": 1, ")": -1}.get(code[position], 0)
        if depth == 0:
            return position
    raise ValueError("unbalanced parentheses")


def edits(code, start, end):
    for match in SWAPPED.finditer(code, start, end):
        yield match.start(), match.end(), SWAPS[match.group()]
    for match in re.compile(r"\bif \(").finditer(code, start, end):
        yield match.end(), closing_parenthesis(code, match.end() - 1), "false"
    for match in STATEMENT.finditer(code, start, end):
        statement, before = match.group(1), code[start:match.start(1)]
        is_whole = before.count("(") == before.count(")") and is_balanced(statement)
        if is_whole and not RELEASE.match(statement) and not is_in_expression(before):
            yield match.start(1), match.end(1), ";"


def is_balanced(text):
    return text.count("(") == text.count(")") and text.count("{") == text.count("}")


def is_in_expression(before):
    """Whether the text ends after a cast or after the colon of a conditional expression."""
    statement = re.split(r"[;{}]", before)[-1].strip()
    return statement != "" and not re.match(r"(if|else|for|while|case|default)\b", statement)


def mutants_of(source, text):
    code = ASSERTION.sub(blank, NOT_CODE.sub(blank, text))
    return [Mutant(source, text.count("\n", 0, start) + 1, start, end, replacement)
            for body in FUNCTION_BODY.finditer(code)
            for start, end, replacement in sorted(edits(code, body.start(), body.end()))]


def apply(mutant, text):
    return text[:mutant.start] + mutant.replacement + text[mutant.end:]


def describe(mutant, text):
    column = mutant.start - text.rfind("\n", 0, mutant.start)
    original = " ".join(text[mutant.start:mutant.end].split())
    return f"{mutant.source}:{mutant.line}:{column} `{original[:70]}` -> `{mutant.replacement}`"
