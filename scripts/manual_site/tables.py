"""Fits tables into the width of a page, which is too narrow for five columns with sentences."""

import html
from typing import Any

Token = Any
#: A cell is three tokens: its start, its content and its end.
Cell = list[Token]
COLUMNS_MAX = 4
#: A cell with so many words gets a minimum width from the style sheet.
PROSE_WORDS_MIN = 10
#: Code with more characters than this may wrap after these separators.
WRAP_POINTS = ((44, "./_"), (24, "./"))


def wrappable(word: str) -> str:
    """Returns the HTML of one word of code. A reader who copies the word gets it unchanged."""
    separators = next((x for length, x in WRAP_POINTS if len(word) > length), "")
    return html.escape(word[:1]) + "".join(
        html.escape(x) + ("<wbr>" if x in separators else "") for x in word[1:])


def let_long_code_wrap(content: Token) -> None:
    for code in (x for x in content.children if x.type == "code_inline"):
        words = " ".join(map(wrappable, code.content.split(" ")))
        code.type, code.content = "html_inline", f"<code>{words}</code>"


def column_of_sentences(rows: list[list[Cell]]) -> int | None:
    """Returns the last column in which most cells end with a full stop."""
    for column in reversed(range(len(rows[0]))):
        if 2 * sum(row[column][1].content.endswith((".", "。")) for row in rows) > len(rows):
            return column
    return None


def fit_table(tokens: list[Token]) -> list[Token]:
    """In a table with too many columns, a row's sentences get a full-width row below it."""
    starts = [index for index, x in enumerate(tokens) if x.type == "tr_open"]
    columns = sum(x.type == "th_open" for x in tokens)
    rows = [[tokens[start + 1 + 3 * x:start + 4 + 3 * x] for x in range(columns)]
            for start in starts]
    for opening, content, _ in (cell for row in rows for cell in row):
        let_long_code_wrap(content)
        if len(content.content.split()) >= PROSE_WORDS_MIN:
            opening.attrSet("class", "prose")
    column = column_of_sentences(rows[1:]) if columns > COLUMNS_MAX and rows[1:] else None
    if column is None:
        return tokens
    fitted = list(tokens)
    for start, row in reversed(list(zip(starts, rows))):
        end = start + 1 + 3 * columns
        sentences = row.pop(column)
        replacement = [tokens[start], *(x for cell in row for x in cell), tokens[end]]
        if start != starts[0]:
            sentences[0].attrSet("colspan", columns - 1)
            replacement += [tokens[start], *sentences, tokens[end]]
        fitted[start:end + 1] = replacement
    return fitted


def fit_tables(tokens: list[Token]) -> list[Token]:
    fitted: list[Token] = []
    start = 0
    for token in tokens:
        if token.type == "table_open":
            start = len(fitted)
        fitted.append(token)
        if token.type == "table_close":
            fitted[start:] = fit_table(fitted[start:])
    return fitted
