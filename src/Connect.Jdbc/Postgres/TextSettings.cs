namespace Millrace.Connect.Jdbc.Postgres;

/// <summary>
/// Statements that make the text of values independent of the settings of the server, the database and the role. They
/// return no rows, and last for the transaction or else the request, so they also hold behind a pooler.
/// </summary>
internal static class TextSettings
{
    /// <summary>What the meaning of a text depends on. The target's triggers keep their formats for output.</summary>
    public static readonly (string Name, string? Value)[] OfWriting =
        [("TimeZone", "UTC"), ("array_nulls", "on"), ("xmloption", "content"), ("standard_conforming_strings", "on")];

    public static readonly string ForWriting = Local(OfWriting);

    /// <summary>Prints values in full, and in a form that any session reads back as they were.</summary>
    public static readonly string ForPrinting = Local(
        ("DateStyle", "ISO"), ("IntervalStyle", "postgres"), ("extra_float_digits", "3"), ("bytea_output", "hex"));

    public static readonly string ForReading = $"{ForWriting}; {ForPrinting}";

    /// <summary>SET LOCAL would log a warning outside a transaction block. Null restores a setting's default.</summary>
    public static string Local(params (string Name, string? Value)[] settings)
    {
        var calls = settings.Select(
            setting => $"set_config('{setting.Name}', {(setting.Value is { } value ? $"'{value}'" : "NULL")}, true)");
        return $"SELECT WHERE concat({string.Join(", ", calls)}) = ''";
    }
}
