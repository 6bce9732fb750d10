namespace Millrace.Integration.Life.Databases;

internal enum KeyKind
{
    Number,
    Text,
    Composite,
}

/// <summary>How a relational table differs from one with a plain primary key.</summary>
internal enum Oddity
{
    None,

    /// <summary>It has no key, and some rows twice.</summary>
    Keyless,
    UniqueIndex,

    /// <summary>Its name differs from another's only in what a topic's name loses.</summary>
    Name,
    Deferrable,
    Inherits,
    MyIsam,
}

internal sealed record Column(string Name, string Type);

/// <summary>
/// A table or collection as the source has it now. Each row has a number <c>n</c>, from which its key is derived, and
/// an <c>amount</c>, whose sum is in the ledger.
/// </summary>
internal sealed class Table(int number, string name, KeyKind key)
{
    /// <summary>The ledger's row with the number of the last transaction.</summary>
    public const int TickRow = 0;

    /// <summary>The ledger's amount for a table that is changed outside a transaction.</summary>
    public const long UnknownSum = -1;

    private string[] _names = [name];

    /// <summary>Has a row for each table, which every transaction leaves equal to the sum of its amounts.</summary>
    public static Table Ledger { get; } = new(0, "ledger", KeyKind.Number);

    public int Number => number;

    public string Name
    {
        get => _names[^1];
        set => _names = [.. _names, value];
    }

    public KeyKind Key => key;

    public Oddity Oddity { get; set; }

    /// <summary>The table that the column <c>parent</c> refers to.</summary>
    public Table? Parent { get; init; }

    public string OnDelete { get; init; } = "CASCADE";

    /// <summary>The text columns. <c>email</c> is unique, and <c>body</c> has large values.</summary>
    public List<Column> Texts { get; } = [];

    /// <summary>The numeric columns that migrations have added.</summary>
    public List<Column> Added { get; } = [];

    /// <summary>Whether it has lacked a key that the target needs.</summary>
    public bool MayBeRefused { get; set; }

    public bool HasAmountIndex { get; set; }

    /// <summary>The column that may be masked and renamed.</summary>
    public string Note => Texts[0].Name;

    /// <summary>The pipeline knows a table by a former name until it has read the rename.</summary>
    public bool HasHad(string tableName) => _names.Contains(tableName);

    public bool Has(string column) => Texts.Exists(it => it.Name == column);

    public Dictionary<string, object?> KeyOf(int row) => key switch
    {
        KeyKind.Number => new() { ["n"] = row },
        KeyKind.Text => new() { ["code"] = $"{"aBé_Z"[row % 5]}'{row} ü" },
        _ => new() { ["region"] = row % 3 == 0 ? "north" : "South", ["n"] = row },
    };

    public override string ToString() => $"{Name} ({key} key, oddity {Oddity}{(Has("email") ? ", unique email" : "")}"
        + (Parent is null ? ")" : $", {OnDelete} from {Parent.Name})");
}
