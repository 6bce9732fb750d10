using Millrace.Integration.Migrations;

namespace Millrace.Integration.Upgrade.Recorded;

/// <summary>The tables and changes that the relational sources share. Their copy is of the same product.</summary>
internal abstract class RelationalSamples(TestDatabase source) : ISamples
{
    protected TestDatabase Source => source;

    /// <summary>The columns c0, c1 and so on of the table samples.</summary>
    protected abstract Column[] Columns { get; }

    protected abstract string LargeText { get; }

    protected virtual string SessionSettings => "";

    /// <summary>Statements in the product's own syntax. One of them widens parts.title.</summary>
    protected abstract string[] OwnChanges { get; }

    public virtual Task CreateAsync() => source.RunAsync($"""
        CREATE TABLE samples (id int PRIMARY KEY, {EachColumn((column, i) => $"c{i} {column.Type}")});
        CREATE TABLE articles (id int PRIMARY KEY, likes int, body {LargeText});
        CREATE TABLE parts (
          maker varchar(9), id int, stock int, label varchar(9), obsolete int, PRIMARY KEY (maker, id));
        CREATE TABLE visits (page varchar(9), seconds int);
        CREATE TABLE drafts (id int PRIMARY KEY);
        CREATE TABLE imports (id int PRIMARY KEY, line text);
        INSERT INTO articles VALUES (1, 0, repeat('first ', 2000)), (2, 0, repeat('second ', 2000));
        INSERT INTO parts VALUES ('a', 1, 1, 'nut', 0), ('a', 2, 2, 'bolt', 0), ('b', 1, 3, 'pin', 0);
        INSERT INTO visits VALUES ('home', 1), ('home', 1), ('help', NULL);
        INSERT INTO drafts VALUES (1), (2)
        """);

    public async Task ChangeAsync()
    {
        var usual = EachColumn((column, _) => column.Usual);
        var extreme = EachColumn((column, _) => column.Extreme);
        await source.RunAsync($"""
            {SessionSettings}
            INSERT INTO samples VALUES (1, {usual}), (2, {extreme}), (3, {EachColumn((_, _) => "NULL")});
            INSERT INTO samples VALUES (4, {usual}), (5, {extreme});
            UPDATE samples SET {EachColumn((column, i) => $"c{i} = {column.Extreme}")} WHERE id = 4;
            DELETE FROM samples WHERE id = 5
            """);

        // Large values that stay unchanged, also under a new key, and one that is larger than a record of the journal.
        await source.RunAsync(
            "UPDATE articles SET likes = 1 WHERE id = 1",
            "UPDATE articles SET id = 20 WHERE id = 2",
            "INSERT INTO articles VALUES (3, 0, repeat('third ', 20000)); UPDATE articles SET likes = 3 WHERE id = 3");

        // A key of two columns, a table without a key, and a truncate between rows.
        await source.RunAsync(
            "UPDATE parts SET maker = 'c' WHERE id = 2; DELETE FROM parts WHERE maker = 'b'",
            "UPDATE visits SET seconds = 2 WHERE page = 'home'; DELETE FROM visits WHERE seconds IS NULL",
            "INSERT INTO visits VALUES ('home', 2)",
            "INSERT INTO drafts VALUES (3); TRUNCATE drafts; INSERT INTO drafts VALUES (2), (4)");

        var imports = ISamples.LongTransaction.Select((line, id) => $"({id}, '{line}')");
        await source.RunAsync($"INSERT INTO imports VALUES {string.Join(", ", imports)}");
    }

    /// <summary>The statements that follow the changes.</summary>
    public string[] Migrations() =>
    [
        "ALTER TABLE parts ADD pieces int DEFAULT 1; UPDATE parts SET pieces = 3 WHERE id = 1",
        "ALTER TABLE parts RENAME COLUMN label TO title; UPDATE parts SET title = 'cap' WHERE id = 1",
        "ALTER TABLE parts DROP COLUMN obsolete; INSERT INTO parts VALUES ('d', 3, 4, 'rod', 5)",
        .. OwnChanges,
        "CREATE INDEX by_stock ON parts (stock); UPDATE parts SET title = 'a longer title' WHERE id = 1",
    ];

    public Task<string> ExpectedAsync() => ReadAsync(source);

    public abstract Task<string> ReadAsync(TestDatabase copy);

    private string EachColumn(Func<Column, int, string> text) => string.Join(", ", Columns.Select(text));

    /// <summary>A type with two of its values, in SQL.</summary>
    protected sealed record Column(string Type, string Usual, string Extreme);
}
