namespace Millrace.Integration.Life.Databases;

/// <summary>A write to the row of a table that has the number <paramref name="Row"/>.</summary>
internal abstract record Change(Table Table, int Row);

internal abstract record Write(Table Table, int Row, Dictionary<string, object?> Values) : Change(Table, Row);

internal sealed record Insert(Table Table, int Row, Dictionary<string, object?> Values) : Write(Table, Row, Values);

internal sealed record Update(Table Table, int Row, Dictionary<string, object?> Values) : Write(Table, Row, Values);

internal sealed record Delete(Table Table, int Row) : Change(Table, Row);

/// <summary>A write that only SQL can express.</summary>
internal sealed record Statement(Table Table, string Sql) : Change(Table, Row: 0);

/// <summary>Stores the sum of a table's amounts in the ledger.</summary>
internal sealed record Total(Table Summed) : Change(Table.Ledger, Summed.Number);
