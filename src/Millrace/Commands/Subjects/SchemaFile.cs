using System.CommandLine;
using System.Text.Json;
using Millrace.Base.Config;
using Millrace.Commands.Answers;
using Millrace.Commands.ConnectApi;
using Millrace.Configuration;
using Millrace.Connect.Config;
using Millrace.Schemas.Lookup;

namespace Millrace.Commands.Subjects;

/// <summary>The options that describe a schema in a file.</summary>
internal sealed class SchemaFile
{
    private readonly Option<string?> _type = new("--type")
    {
        Description = "The schema's format; by default its file name and content decide.",
        HelpName = "avro|protobuf|json",
    };

    private readonly Option<string[]> _references = new("--reference")
    {
        Description = "A schema that this one uses: its full name, import path or $ref, and where it is registered. "
            + "Repeatable.",
        HelpName = "NAME=SUBJECT[@VERSION]",
    };

    public SchemaFile(Command command)
    {
        command.Add(_type);
        command.Add(_references);
    }

    /// <exception cref="UsageException">An option is invalid.</exception>
    /// <exception cref="ConfigException">The file cannot be read.</exception>
    public SchemaText Read(RestCall call, string path)
    {
        var text = path == "-" ? StandardInput() : PropertiesFile.Read(path);
        if (text.Trim().Length == 0)
            throw new UsageException($"{path} is empty: give a file with a schema.");
        var type = call.Value(_type)?.ToUpperInvariant() ?? TypeOf(path, text);
        return type is SchemaText.Avro or SchemaText.Protobuf or SchemaText.Json
            ? new SchemaText(type, text, [.. (call.Value(_references) ?? []).Select(ReferenceOf)])
            : throw new UsageException($"--type {call.Value(_type)}: give avro, protobuf or json.");
    }

    /// <summary>Avro and JSON Schema are both saved as .json, so their keywords tell them apart.</summary>
    internal static string TypeOf(string path, string text)
    {
        var extension = Path.GetExtension(path).ToLowerInvariant();
        if (extension is ".avsc" or ".proto")
            return extension == ".avsc" ? SchemaText.Avro : SchemaText.Protobuf;
        try
        {
            var json = JsonElement.Parse(text, new() { CommentHandling = JsonCommentHandling.Skip, MaxDepth = 1000 });
            return json.ValueKind == JsonValueKind.Object
                && (!json.TryGetProperty("type", out var type) || $"{type}" is "object" or "integer" or "number"
                    || json.TryGetProperty("$schema", out _))
                ? SchemaText.Json : SchemaText.Avro;
        }
        catch (JsonException)
        {
            if (text.TrimStart()[0] is not ('{' or '[' or '"'))
                return SchemaText.Protobuf;
            return Has("$schema") || (Has("properties") && !Has("fields")) ? SchemaText.Json : SchemaText.Avro;
        }

        bool Has(string keyword) => text.Contains($"\"{keyword}\"", StringComparison.Ordinal);
    }

    private static string StandardInput()
    {
        using var input = Terminal.OpenInput();
        var bytes = new byte[PropertiesFile.MaxBytes + 1];
        var count = input.ReadAtLeast(bytes, bytes.Length, throwOnEndOfStream: false);
        return count < bytes.Length ? SettingsText.Decode(bytes.AsSpan(0, count))
            : throw new UsageException($"The input is larger than {PropertiesFile.MaxBytes >> 20} MiB.");
    }

    private static SubjectReference ReferenceOf(string text)
    {
        if (text.Split('=', 2) is not [{ Length: > 0 } name, { Length: > 0 } target])
            throw new UsageException($"--reference {text}: give NAME=SUBJECT or NAME=SUBJECT@VERSION.");
        return target.LastIndexOf('@') is > 0 and var at && int.TryParse(target[(at + 1)..], out var version)
            ? new(name, target[..at], version) : new(name, target, ISchemaRegistry.Latest);
    }
}
