using Google.Protobuf.Reflection;

namespace Millrace.Schemas.Formats;

/// <summary>Has protobuf-net parse a schema with its imports, and turns the first error into an exception.</summary>
internal static class ProtoFiles
{
    /// <summary>Confluent checks no custom option, and accepts the explicit map entries of a descriptor.</summary>
    private static readonly string[] Tolerated =
        ["unable to resolve custom option", "unable to assign custom option", "invalid value for", "'map_entry'"];

    public static bool IsScalar(string type) => type
        is "double" or "float" or "int32" or "int64" or "uint32" or "uint64"
        or "sint32" or "sint64" or "fixed32" or "fixed64" or "sfixed32" or "sfixed64" or "bool" or "string" or "bytes";

    /// <param name="files">The texts by import path, each after its imports; the schema itself is the last.</param>
    /// <param name="outlines">Their declarations.</param>
    /// <param name="isStrict">Whether the schema itself must be free of errors.</param>
    public static FileDescriptorSet Parse(
        OrderedDictionary<string, string> files, Dictionary<string, ProtoNode> outlines, bool isStrict)
    {
        var main = files.GetAt(files.Count - 1).Key;
        var imported = outlines.Values.SelectMany(file => file.All("import")).Select(Path).ToHashSet();
        CheckImports(files, outlines);
        var set = new FileDescriptorSet { FileSystem = new ProtoImports() };
        var plain = outlines.ToDictionary(file => file.Key, file => new ProtoPlainText(file.Value));
        try
        {
            foreach (var (name, text) in ProtoImports.Texts
                .Where(file => imported.Contains(file.Key) && !files.ContainsKey(file.Key)))
                set.Add(name, includeInOutput: false, new StringReader(text));
            foreach (var name in files.Keys)
                set.Add(name, includeInOutput: name == main, new StringReader($"{plain[name]}"));
            set.Process();
        }
        catch (Exception failure) when (failure is not OutOfMemoryException)
        {
            // The library reports most errors in a list, and some by any type of exception.
            throw new InvalidSchemaException(
                $"Could not parse Protobuf - {InvalidSchemaException.Excerpt(failure.Message)}");
        }

        if (isStrict && Array.Find(set.GetErrors(), error => error.IsError && error.File == main
            && !Array.Exists(Tolerated, start => error.Message.StartsWith(start, StringComparison.Ordinal)))
                is { } first)
        {
            var reason = first.Message.StartsWith("type not found: '", StringComparison.Ordinal)
                ? $"Could not resolve type: {first.Message.Split('\'')[1]}"
                : $"Invalid protobuf schema definition: {InvalidSchemaException.Excerpt(first.Message)}";
            throw new InvalidSchemaException(reason,
                InvalidSchemaException.After(files[main].AsSpan(0, plain[main].OffsetOf(first.LineNumber))))
            {
                IsSyntax = false,
            };
        }

        return set;
    }

    private static string Path(ProtoNode import) => import.Name[1..^1];

    /// <summary>Refuses cycles and long chains, through which the library would recurse.</summary>
    private static void CheckImports(OrderedDictionary<string, string> files, Dictionary<string, ProtoNode> outlines)
    {
        var (heights, path) = (new Dictionary<string, int>(), new List<string>());
        foreach (var name in files.Keys)
            Height(name);

        int Height(string name)
        {
            var isCycle = path.Contains(name);
            path.Add(name);
            if (isCycle || path.Count + heights.GetValueOrDefault(name) > SchemaLimits.MaxReferenceDepth + 1)
            {
                throw new InvalidSchemaException(isCycle ? "The imports form a cycle"
                    : $"Imports are nested deeper than {SchemaLimits.MaxReferenceDepth} levels",
                    InvalidSchemaException.Excerpt(string.Join(" -> ", path), 1000));
            }

            if (!heights.TryGetValue(name, out var height))
            {
                heights[name] = height = outlines[name].All("import").Select(Path).Where(outlines.ContainsKey)
                    .Select(import => Height(import) + 1).DefaultIfEmpty().Max();
            }

            path.RemoveAt(path.Count - 1);
            return height;
        }
    }
}
