namespace Millrace.Integration.Pipelines;

/// <summary>
/// Generates transactions that change few keys many times. Each statement is valid whatever the tables have.
/// </summary>
internal sealed class RandomChanges(Random random, bool isPostgres)
{
    /// <summary>Queries whose results are the same in PostgreSQL and MySQL.</summary>
    public static readonly string[] Contents =
    [
        "SELECT id, code, n, word, md5(body), md5(note) FROM items", "SELECT x, y, n FROM pairs", "SELECT n FROM notes",
    ];

    private const int Keys = 600, HotKeys = 12;

    /// <summary>An update lacks a value only if that is stored outside its row.</summary>
    private const string PostgresStorage = """
        ; ALTER TABLE items ALTER body SET STORAGE EXTERNAL, ALTER note SET STORAGE EXTERNAL;
        ALTER TABLE notes REPLICA IDENTITY FULL
        """;

    /// <summary>As SQL has them within quotes, apart from backslashes.</summary>
    private static readonly string[] Words = ["", "a", "NULL", "it''s", "\"{x,y}\"", @"\N", @"\", "a\tb\nc", "é😀"];

    private int _movedKeys = Keys;

    public string Tables => $"""
        CREATE TABLE items (id int PRIMARY KEY, code int UNIQUE, n int, word {WordType}, body {Text}, note {Text});
        CREATE TABLE pairs (x int, y {WordType}, n int, PRIMARY KEY (x, y));
        CREATE TABLE notes (n int)
        """ + (isPostgres ? PostgresStorage : "");

    private string CharacterSet => isPostgres ? "" : " CHARACTER SET utf8mb4";

    private string WordType => $"varchar(20){CharacterSet}";

    private string Text => $"text{CharacterSet}";

    /// <summary>A changed key or a truncate leaves its table's batch to the general writer, so most have none.
    /// </summary>
    public string Transaction()
    {
        Func<string>[] plain = [Insert, Insert, Update, Update, UpdateLarge, UpdateLarge, Delete, Pair, Pair, Note];
        Func<string>[] rare = [ChangeKey, SwapCodes, MoveCode, () => isPostgres ? "TRUNCATE items, notes" : Delete()];
        var kinds = random.Next(2) == 0 ? plain : [.. plain, rare[random.Next(rare.Length)]];
        var statements = Enumerable.Range(0, random.Next(1, 40)).Select(_ => kinds[random.Next(kinds.Length)]());
        return $"BEGIN; {string.Join("; ", statements)}; COMMIT";
    }

    private (int First, int Count) Range() => random.Next(12) switch
    {
        0 => (random.Next(Keys / 2), random.Next(1, Keys / 2)),
        1 => (random.Next(HotKeys), random.Next(1, 20)),
        _ => (random.Next(HotKeys), 1),
    };

    private string Where() => Range() is var (first, count) ? $"WHERE id BETWEEN {first} AND {first + count - 1}" : "";

    private string Word()
    {
        var word = Words[random.Next(Words.Length)];
        return $"'{(isPostgres ? word : word.Replace(@"\", @"\\", StringComparison.Ordinal))}'";
    }

    private string WordOrNull() => random.Next(5) == 0 ? "NULL" : Word();

    private string Large() => random.Next(4) == 0 ? WordOrNull() : $"repeat('{random.Next(100, 1000)}', 900)";

    private string InsertMissing(string table, string rows) => isPostgres
        ? $"INSERT INTO {table} VALUES {rows} ON CONFLICT DO NOTHING" : $"INSERT IGNORE INTO {table} VALUES {rows}";

    private string Insert()
    {
        var (first, count) = Range();
        return InsertMissing("items", string.Join(", ", Enumerable.Range(first, count).Select(id =>
            $"({id}, {id}, 0, {WordOrNull()}, {(id < HotKeys ? $"{Large()}, {Large()}" : "NULL, NULL")})")));
    }

    private string Update() => $"UPDATE items SET n = n + 1, word = {WordOrNull()} {Where()}";

    private string UpdateLarge() =>
        $"UPDATE items SET {(random.Next(2) == 0 ? "body" : "note")} = {Large()} WHERE id = {random.Next(HotKeys)}";

    private string Delete() => $"DELETE FROM items {Where()}";

    private string Pair() => random.Next(3) switch
    {
        0 => InsertMissing("pairs", $"({random.Next(3)}, {Word()}, 0), ({random.Next(3)}, {Word()}, 1)"),
        1 => $"UPDATE pairs SET n = n + 1 WHERE x <= {random.Next(3)}",
        _ => $"DELETE FROM pairs WHERE y = {Word()}",
    };

    private string Note() => random.Next(8) == 0 ? $"DELETE FROM notes WHERE n = {random.Next(5)}"
        : $"INSERT INTO notes VALUES ({random.Next(5)})";

    private string ChangeKey() => $"UPDATE items SET id = {++_movedKeys} WHERE id = {random.Next(HotKeys)}";

    private string SwapCodes()
    {
        var (one, other) = (random.Next(HotKeys), random.Next(HotKeys));
        return $"UPDATE items SET code = -1 WHERE code = {one}; UPDATE items SET code = {one} WHERE code = {other}; "
            + $"UPDATE items SET code = {other} WHERE code = -1";
    }

    private string MoveCode()
    {
        var code = random.Next(HotKeys);
        return $"UPDATE items SET code = NULL WHERE code = {code}; "
            + $"UPDATE items SET code = {code} WHERE id = {random.Next(HotKeys)}";
    }
}
