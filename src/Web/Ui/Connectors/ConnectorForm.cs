using System.Text.RegularExpressions;

namespace Millrace.Web.Ui.Connectors;

/// <summary>The fields of the new-connector form. The resulting properties have Debezium's names.</summary>
internal sealed partial class ConnectorForm
{
    public string Host { get; set; } = "127.0.0.1";

    public int Port { get; set; } = 5432;

    public string User { get; set; } = "postgres";

    public string Password { get; set; } = "";

    public string Database { get; set; } = "";

    /// <summary>The connector's name. The topics, slot and publication are named after it.</summary>
    public string Name { get; set; } = "";

    /// <summary>Whether to capture all tables, including those created later.</summary>
    public bool AllTables { get; set; }

    public HashSet<string> Tables { get; } = new(StringComparer.Ordinal);

    public string SnapshotMode { get; set; } = "initial";

    public bool HasSchemas { get; set; }

    /// <summary>Additional properties, one name=value pair per line.</summary>
    public string More { get; set; } = "";

    /// <exception cref="FormatException">An additional property is not in name=value form.</exception>
    public Dictionary<string, string> Properties()
    {
        var slot = "millrace_" + NoSlotCharacter().Replace(Name.ToLowerInvariant(), "_");
        var properties = new Dictionary<string, string>
        {
            ["name"] = Name,
            ["connector.class"] = "io.debezium.connector.postgresql.PostgresConnector",
            ["topic.prefix"] = Name,
            ["database.hostname"] = Host.Trim(),
            ["database.port"] = $"{Port}",
            ["database.user"] = User.Trim(),
            ["database.password"] = Password,
            ["database.dbname"] = Database.Trim(),
            ["slot.name"] = slot[..Math.Min(slot.Length, 63)],
            ["publication.name"] = slot[..Math.Min(slot.Length, 63)],
            ["snapshot.mode"] = SnapshotMode,
            ["decimal.handling.mode"] = "string",
            ["key.converter.schemas.enable"] = HasSchemas ? "true" : "false",
            ["value.converter.schemas.enable"] = HasSchemas ? "true" : "false",
        };
        if (!AllTables)
            properties["table.include.list"] = string.Join(',', Tables.Order().Select(Expression));
        foreach (var (name, value) in Lines(More))
            properties[name] = value;
        return properties;
    }

    /// <summary>Parses properties from text with one name=value pair per line.</summary>
    /// <exception cref="FormatException">A line is not in name=value form.</exception>
    public static Dictionary<string, string> Lines(string text)
    {
        var properties = new Dictionary<string, string>();
        foreach (var (index, line) in text.Split('\n').Index().Where(line => line.Item.Trim().Length > 0))
        {
            if (line.Split('=', 2) is not [var name, var value])
                throw new FormatException($"Line {index + 1}: expected a property in the form name=value.");
            properties[name.Trim()] = value.Trim();
        }

        return properties;
    }

    /// <summary>
    /// Returns a regular expression for table.include.list. Plain names are not escaped, since a dot also matches
    /// itself.
    /// </summary>
    private static string Expression(string table) => PlainName().IsMatch(table) ? table
        : Regex.Escape(table).Replace(",", "\\,", StringComparison.Ordinal);

    [GeneratedRegex("[^a-z0-9_]")]
    private static partial Regex NoSlotCharacter();

    [GeneratedRegex(@"^[\w.]+$")]
    private static partial Regex PlainName();
}
