using Millrace.Streams.Values;

namespace Millrace.Streams.Syntax;

public sealed partial class Parser
{
    internal static Term ParseExpression(string text) => new Parser(text).ParseTerm();

    private Statement ParseAlter()
    {
        var isSource = Is("source") && !Is("(", 2);
        var name = ParseObjectName();
        if (Accept("set"))
            return isSource ? new AlterSource(name, SourceVerb.Set, ParseOptions())
                : new AlterView(name, ParseOptions());
        if (Accept("refresh"))
            return new AlterSource(name, SourceVerb.Refresh, []);
        if (Accept("resync"))
            return new AlterSource(name, SourceVerb.Resync, ParseWith());
        if (Is("rename") && !Is("to", 1))
            throw SqlException.Unsupported("renaming a column", Current.At,
                "A column has the name of its field in the records. Drop it, and add the new one.");
        return Is("add") || Is("drop") || Is("alter") ? new AlterTable(name, Separated(ParseColumnAction))
            : throw SqlException.Unsupported("this form of ALTER", Current.At,
                "There are ADD COLUMN, DROP COLUMN, ALTER COLUMN ... TYPE, SET (...), REFRESH and RESYNC.");
    }

    private ColumnAction ParseColumnAction()
    {
        if (Accept("add"))
            return ParseAddColumn();
        if (Accept("drop"))
        {
            Refuse("constraint", "DROP CONSTRAINT");
            Accept("column");
            var ifExists = Accept("if", "exists");
            var dropped = ParseName();
            Refuse("cascade", "DROP COLUMN ... CASCADE", "Drop or replace the views that use the column first.");
            Accept("restrict");
            return new ColumnAction(ColumnVerb.Drop, dropped, null, ifExists);
        }
        Expect("alter");
        Accept("column");
        var column = ParseName();
        if (!Accept("type") && !Accept("set", "data", "type"))
            throw SqlException.Unsupported("ALTER COLUMN with anything but TYPE", Current.At);
        var type = ParseType();
        Refuse("using", "USING in ALTER COLUMN", "The records are read as the new type. Convert values in a view.");
        return new ColumnAction(ColumnVerb.ChangeType, column, type);
    }

    private ColumnAction ParseAddColumn()
    {
        Refuse("constraint", "ADD CONSTRAINT");
        Refuse("primary", "changing the PRIMARY KEY", "Drop the table, and declare it again.");
        Accept("column");
        var ifNotExists = Accept("if", "not", "exists");
        var key = new List<Name>();
        var column = ParseColumn(key);
        return column is { Type: { } type, IsNotNull: false } && key.Count == 0
            ? new ColumnAction(ColumnVerb.Add, column.Name, type, ifNotExists)
            : throw SqlException.Unsupported("adding a column that is computed, NOT NULL or a key", column.Name.At,
                "Earlier records lack the column, so it must allow NULL. Compute values in a view.");
    }

    private CreateIndex ParseCreateIndex()
    {
        var isUnique = Accept("unique");
        Expect("index");
        Accept("concurrently");
        var ifNotExists = Accept("if", "not", "exists");
        var name = Is("on") && !ifNotExists ? null : ParseName();
        Expect("on");
        var view = ParseRelationName();
        if (Accept("using") && !Accept("btree") && !Accept("hash"))
            throw SqlException.Unsupported("an index method other than btree and hash", Current.At);
        var keys = InParentheses(() => Separated(ParseIndexedTerm));

        // An index leads to the whole row.
        if (Accept("include"))
            ParseNames();
        var isPartial = Accept("where");
        if (isPartial)
            ParseTerm();
        return new CreateIndex(name, view, keys, ifNotExists) { IsUnique = isUnique, IsPartial = isPartial };
    }

    private IndexedTerm ParseIndexedTerm()
    {
        var start = Current.At.Offset;
        var term = ParseTerm();
        var text = _text[start.._tokens[_index - 1].EndOffset];
        var isDescending = !Accept("asc") && Accept("desc");
        var nullsFirst = Accept("nulls", "first") || (!Accept("nulls", "last") && isDescending);
        return new IndexedTerm(text, new OrderTerm(term, isDescending, nullsFirst));
    }

    private DropIndex ParseDropIndex()
    {
        Accept("concurrently");
        var ifExists = Accept("if", "exists");
        var name = ParseRelationName();
        _ = Accept("restrict") || Accept("cascade");
        return new DropIndex(name, ifExists);
    }

    /// <summary>Parses what follows CREATE SOURCE name FROM.</summary>
    private CreateSource ParseSource(Name name)
    {
        if (Current.Kind != TokenKind.String)
            throw SqlException.Unsupported("a source other than a database's URL or a connector", Current.At,
                Remedies.Topic);
        var url = Advance().Text;
        Expect("for");
        if (Accept("all", "tables"))
            return new CreateSource(name, url, [], Accept("except") ? InParentheses(() => Separated(ParseTable)) : []);
        Expect("tables");
        return new CreateSource(name, url,
            InParentheses(() => Separated(() => new ChosenTable(ParseTable(), Accept("as") ? ParseName() : null))), []);

        Name ParseTable()
        {
            var first = ParseName();
            return Accept(".") ? first with { Text = $"{first.Text}.{ParseLabel().Text}" } : first;
        }
    }
}
