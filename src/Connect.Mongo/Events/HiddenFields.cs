using System.Buffers.Binary;
using System.Collections.Concurrent;
using System.Text;
using Millrace.Base.Config;
using Millrace.Connect.Cdc.Rules;
using Millrace.Connect.Config;
using Millrace.Pipelines.Products;
using MongoDB.Bson;

namespace Millrace.Connect.Mongo.Events;

/// <summary>
/// Masks and removes the fields of one collection in its BSON, so that no event is ever made of their values.
/// Thread-safe.
/// </summary>
/// <param name="collection">With its database.</param>
internal sealed class HiddenFields(string collection, List<UserPattern> masks, List<UserPattern> exclusions)
{
    public static readonly SettingList Properties = new();

    /// <summary>Documents may have ids as their names.</summary>
    private const int MaxPaths = 10_000;

    /// <summary>Each number in an update's path doubles the fields that it may stand for.</summary>
    private const int MaxReadings = 64;

    private static readonly ListSetting Masked = new(Properties, TableSelection.MaskProperty, "",
        "Fields whose values become three stars, as expressions for database.collection.path");

    private static readonly ListSetting Excluded = new(Properties, TableSelection.ColumnsProperty, "",
        "Fields not to capture, as expressions for database.collection.path");

    private static readonly byte[] Stars = [4, 0, 0, 0, .. "***"u8, 0];

    private readonly ConcurrentDictionary<string, Fate> _fates = [];

    /// <summary>In the order of how much is hidden.</summary>
    private enum Fate
    {
        Clear,
        Masked,
        Excluded,
    }

    /// <summary>Returns null if no field of the collection can be hidden.</summary>
    /// <exception cref="ConfigException">An expression is invalid.</exception>
    public static HiddenFields? Of(ConnectorConfig config, string collection)
    {
        var (masks, exclusions) = (PatternsOf(Masked), PatternsOf(Excluded));
        return masks.Count + exclusions.Count == 0 ? null : new(collection, masks, exclusions);

        List<UserPattern> PatternsOf(ListSetting list) =>
            [.. ConnectorConfig.Regexes(list, config.All.GetValueOrDefault(list, ""))
                .Where(pattern => FieldPaths.MayConcern(pattern.ToString(), collection))];
    }

    /// <exception cref="ConnectorException">A rule names a part of the document's _id.</exception>
    public byte[] Apply(ReadOnlySpan<byte> document) => Without(document, name => ([name], FateOf(name)));

    /// <summary>The same for the updatedFields of a change event, whose names are paths.</summary>
    public byte[] ApplyToUpdate(ReadOnlySpan<byte> fields) => Without(fields, Follow);

    /// <summary>Whether an event may name a path as that of a removed field, or of a shortened array.</summary>
    public bool Shows(ReadOnlySpan<byte> path) => Follow(Encoding.UTF8.GetString(path)).Fate == Fate.Clear;

    /// <summary>The key of each event has the whole _id.</summary>
    /// <param name="field">The _id with its type and name.</param>
    /// <exception cref="ConnectorException">A rule names it, or a part of it.</exception>
    public void RequireClear(ReadOnlySpan<byte> field)
    {
        byte[] alone = [.. BitConverter.GetBytes(field.Length + 5), .. field, 0];
        if (!Apply(alone).AsSpan().SequenceEqual(alone))
            throw new ConnectorException($"a mask or an exclusion names the _id of {collection}, or a part of it",
                "name other fields, or leave the collection out");
    }

    private Fate FateOf(string path)
    {
        if (_fates.TryGetValue(path, out var known))
            return known;
        if (_fates.Count >= MaxPaths)
            _fates.Clear();
        return _fates[path] = exclusions.Exists(it => it.Names(collection, path)) ? Fate.Excluded
            : masks.Exists(it => it.Names(collection, path)) ? Fate.Masked : Fate.Clear;
    }

    /// <summary>A number may be an array's index or a field's name, and is hidden if either is.</summary>
    private (List<string> Paths, Fate Fate) Follow(string dotted)
    {
        var names = dotted.Split('.');
        List<string> paths = [names[0]];
        foreach (var name in names[1..])
        {
            if (paths.Count > MaxReadings || paths.Max(FateOf) != Fate.Clear)
                return (paths, Fate.Excluded);
            paths = [.. paths.Select(path => $"{path}.{name}"), .. name.All(char.IsAsciiDigit) ? paths : []];
        }
        return (paths, paths.Max(FateOf));
    }

    /// <param name="find">Gives the paths that a member's name stands for, and what becomes of the member.</param>
    private byte[] Without(ReadOnlySpan<byte> container, Func<string, (List<string> Paths, Fate Fate)> find)
    {
        var output = new List<byte>(container.Length) { 0, 0, 0, 0 };
        for (var fields = new RawFields(container); fields.Next();)
        {
            var (paths, fate) = find(Encoding.UTF8.GetString(fields.Name));
            if (fate == Fate.Excluded)
                continue;
            output.Add((byte)(fate == Fate.Masked ? BsonType.String : fields.Type));
            output.AddRange(fields.Field[1..(fields.Name.Length + 2)]);
            output.AddRange(fate == Fate.Masked ? Stars : fields.Type switch
            {
                BsonType.Array => Without(fields.Value, _ => (paths, Fate.Clear)),
                BsonType.Document => Without(fields.Value, name => Below(paths, name)),
                _ => fields.Value,
            });
        }
        byte[] bson = [.. output, 0];
        BinaryPrimitives.WriteInt32LittleEndian(bson, bson.Length);
        return bson;
    }

    private (List<string> Paths, Fate Fate) Below(List<string> parents, string name)
    {
        var paths = parents.ConvertAll(parent => $"{parent}.{name}");
        return (paths, paths.Max(FateOf));
    }
}
