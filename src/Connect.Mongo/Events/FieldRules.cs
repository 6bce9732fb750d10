using System.Text;
using Millrace.Base.Config;
using Millrace.Connect.Config;

namespace Millrace.Connect.Mongo.Events;

/// <summary>What field.exclude.list and field.renames do to a field and to those below it. Immutable once built.
/// </summary>
internal sealed class FieldRules
{
    public static readonly SettingList Properties = new();

    private static readonly ListSetting Excluded = new(Properties, "field.exclude.list", "",
        "Fields not to capture, as database.collection.path");
    private static readonly ListSetting Renames = new(Properties, "field.renames", "",
        "Fields to rename, as database.collection.path:newName");

    private readonly List<FieldRules> _children = [];
    private byte[] _name = [];

    public bool IsExcluded { get; private set; }

    public byte[]? NewName { get; private set; }

    /// <summary>The place of the rename in its list, from 1; renamed fields move to the end in this order.</summary>
    public int Order { get; private set; }

    public IReadOnlyList<FieldRules> Children => _children;

    /// <summary>The rules for a collection's documents; null if it has none.</summary>
    /// <exception cref="ConfigException">An entry is malformed.</exception>
    public static FieldRules? Of(ConnectorConfig config, string database, string collection)
    {
        var root = new FieldRules();
        foreach (var entry in Entries(config).Where(entry => entry.Path(database, collection) is not null))
        {
            var rules = entry.Path(database, collection)!.Split('.').Aggregate(root, (at, name) => at.Add(name));
            if (entry.NewName is null)
                rules.IsExcluded = true;
            else
                (rules.NewName, rules.Order) = (Encoding.UTF8.GetBytes(entry.NewName), entry.Order);
        }
        return root._children.Count == 0 ? null : root;
    }

    /// <exception cref="ConfigException">An entry is malformed.</exception>
    public static List<FieldRule> Entries(ConnectorConfig config) =>
    [
        .. config[Excluded].Select(text =>
            IsPath(text) ? new FieldRule(Excluded, text, null, 0)
            : throw new ConfigException(Excluded, text,
                "must look like database.collection.field")),
        .. config[Renames].Select((text, i) =>
            text.Split(':', StringSplitOptions.TrimEntries) is [var path, { Length: > 0 } name] && IsPath(path)
            && !name.Contains('.') ? new FieldRule(Renames, path, name, i + 1)
                : throw new ConfigException(Renames, text,
                    "must look like database.collection.field:newName")),
    ];

    public FieldRules? Child(ReadOnlySpan<byte> name)
    {
        foreach (var child in _children)
        {
            if (name.SequenceEqual(child._name))
                return child;
        }
        return null;
    }

    /// <summary>
    /// Applies the rules to a dotted path of an update, in which a number may be an array's index.
    /// </summary>
    /// <returns>The new path, which is null if it is excluded; the order of its rename; the rules below it.</returns>
    public (byte[]? Path, int Order, FieldRules? Below) Follow(ReadOnlySpan<byte> path)
    {
        var (written, order, at) = (new List<byte>(path.Length + 1), 0, (FieldRules?)this);
        foreach (var range in path.Split((byte)'.'))
        {
            var child = at?.Child(path[range]);
            if (child?.IsExcluded == true)
                return (null, 0, null);
            written.AddRange(child?.NewName ?? path[range]);
            written.Add((byte)'.');
            order = Math.Max(order, child?.Order ?? 0);
            at = child is null && !path[range].ContainsAnyExceptInRange((byte)'0', (byte)'9') ? at : child;
        }
        return ([.. written[..^1]], order, at);
    }

    private static bool IsPath(string text) => text.Split('.') is { Length: >= 3 } parts && !parts.Contains("");

    private FieldRules Add(string name)
    {
        var bytes = Encoding.UTF8.GetBytes(name);
        if (Child(bytes) is null)
            _children.Add(new FieldRules { _name = bytes });
        return Child(bytes)!;
    }
}

/// <summary>An entry of field.exclude.list or field.renames.</summary>
/// <param name="Property">The list's name.</param>
/// <param name="Text">database.collection.path, in which * stands for any part of the first two names.</param>
/// <param name="NewName">Null for an exclusion.</param>
/// <param name="Order">The place of a rename in its list.</param>
internal sealed record FieldRule(string Property, string Text, string? NewName, int Order)
{
    /// <summary>The field's path if the rule applies to the collection, whose name may have dots; otherwise null.
    /// </summary>
    public string? Path(string database, string collection)
    {
        var parts = Text.Split('.', 3);
        var rest = $"{parts[1]}.{parts[2]}";
        return !Matches(parts[0], database) ? null : Matches(parts[1], collection) ? parts[2]
            : rest.StartsWith(collection + ".", StringComparison.OrdinalIgnoreCase) ? rest[(collection.Length + 1)..]
            : null;
    }

    private static bool Matches(string pattern, string name) =>
        System.IO.Enumeration.FileSystemName.MatchesSimpleExpression(pattern, name);
}
