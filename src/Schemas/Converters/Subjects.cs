using System.Globalization;
using System.Text.RegularExpressions;
using Millrace.Base.Config;
using Millrace.Schemas.Data;
using Millrace.Schemas.Formats;
using Millrace.Schemas.Lookup;
using Millrace.Schemas.Serdes;

namespace Millrace.Schemas.Converters;

/// <summary>
/// Finds or registers the schema with which a converter writes a Connect schema to a topic. Owned by one task.
/// </summary>
internal sealed partial class Subjects(SchemaFormat format, ConverterOptions options, RegistryCalls registry)
{
    private const int MaxCached = 1000;

    /// <summary>How many earlier versions are searched for the number of a Protobuf field that returns.</summary>
    private const int MaxHistory = 20;

    /// <summary>By subject and schema, for transforms that give every record a new but equal schema object.</summary>
    private readonly Dictionary<(string Subject, string Schema), SubjectWriter> _writers = [];

    /// <summary>Whether the registered schemas are generated from the records' own.</summary>
    public bool IsGenerated => Registers || !(UsesLatest || options[RegistryProperties.UseSchemaId] != -1);

    public bool Registers => Is(RegistryProperties.AutoRegisterSchemas);

    private string Part => options.Part == "key" ? "key" : "value";

    private string Strategy => options[
        Part == "key" ? RegistryProperties.KeySubjectNameStrategy : RegistryProperties.ValueSubjectNameStrategy];

    /// <summary>Without associations, Confluent's AssociatedNameStrategy names subjects after topics too.</summary>
    private bool IsByTopic => !Strategy.EndsWith("RecordNameStrategy", StringComparison.Ordinal);

    private string Metadata => options.Values.GetValueOrDefault(RegistryProperties.UseLatestWithMetadata, "");

    private bool UsesLatest => Is(RegistryProperties.UseLatestVersion) || Metadata.Length > 0;

    /// <summary>Parses use.latest.with.metadata; null if an entry is not name=value.</summary>
    public static List<(string Name, string Value)>? MetadataOf(string text)
    {
        var pairs = ConfigText.Items(text).Select(it => it.Split('=', 2, StringSplitOptions.TrimEntries)).ToList();
        return pairs.TrueForAll(pair => pair is [[_, ..], _]) ? pairs.ConvertAll(pair => (pair[0], pair[1])) : null;
    }

    /// <exception cref="SubjectException">The registry refuses the schema or does not have it.</exception>
    /// <exception cref="IOException">The registry is unavailable.</exception>
    public SubjectWriter WriterOf(string topic, Schema schema, HashSet<(string?, string)> optional)
    {
        schema = SchemaChanges.WithOptional(schema, optional);
        var key = (Subject: SubjectOf(topic, schema), $"{schema}");
        if (_writers.TryGetValue(key, out var known))
            return known;
        if (_writers.Count >= MaxCached)
            _writers.Clear();
        try
        {
            return _writers[key] = IsGenerated ? Generated(key.Subject, schema) : Registered(key.Subject, schema);
        }
        catch (FormatException invalid)
        {
            throw new SubjectException($"the schema for the subject {key.Subject} cannot be used: {invalid.Message}",
                "leave out the field that it concerns, or choose another converter", invalid);
        }
    }

    /// <summary>Returns the subject of a topic's records; null if it is named after their schemas.</summary>
    public string? OfTopic(string topic) => topic.Length > 0 && IsByTopic ? $"{topic}-{Part}" : null;

    /// <summary>Returns the version with which use.latest.version reads a record; null if that is its own.</summary>
    public ParsedSchema? LatestFor(string topic, RegistrySchema written)
    {
        if (!UsesLatest || (OfTopic(topic) ?? written.Subject) is not { } name)
            return null;
        var subject = SubjectNames.InContextOf(written.Subject, name);
        var (latest, parsed) = Latest(subject) ?? throw new SubjectException(
            $"the subject {subject} does not exist", "register it, or set use.latest.version=false");
        return latest.Id == written.Id ? null : parsed;
    }

    /// <summary>Returns a writer that needs no registry, and whose records have no id.</summary>
    public SubjectWriter LocalWriterOf(Schema schema) =>
        WriterOf(0, schema, TextOf(schema, false, ProtobufNumbers.None));

    /// <summary>Returns a writer for the message of a schema that has this name, or else for its first one.</summary>
    public static SubjectWriter WriterOf(int id, ParsedSchema parsed, string? message, CodecOptions options)
    {
        var indexes = parsed is ProtobufSchema protobuf ? protobuf.IndexesOf($".{message}") ?? [0] : null;
        return new SubjectWriter(WireFrame.Prefix(id, indexes), Codec.Of(parsed, indexes ?? []),
            options with { Coercion = options.Coercion with { AllowsAbsence = indexes is not null } });
    }

    [GeneratedRegex(@"oldSchemaVersion: ([0-9]{1,9})")]
    private static partial Regex OldVersion();

    private bool Is(BoolSetting setting) => options.Values.GetValueOrDefault(setting) == "true";

    /// <summary>The latest version with the wanted metadata, soft-deleted ones included; null without a subject.
    /// </summary>
    private (RegistrySchema Found, ParsedSchema Parsed)? Latest(string subject)
    {
        if (registry.Version(subject) is not { } latest)
            return null;
        var wanted = MetadataOf(Metadata)!;
        for (var version = latest.Found.Version - 1; version > 0 && !HasAll(latest.Found); version--)
            latest = registry.Version(subject, version) ?? latest;
        return HasAll(latest.Found) ? latest : throw new SubjectException(
            $"no version of the subject {subject} has the metadata {Metadata}",
            "register one, or correct use.latest.with.metadata");

        bool HasAll(RegistrySchema found) => wanted.TrueForAll(it => found.HasProperty(it.Name, it.Value));
    }

    private string SubjectOf(string topic, Schema schema)
    {
        if (IsByTopic)
            return $"{topic}-{Part}";
        var name = (format == SchemaFormat.Json ? schema.Name : schema.Fields is null ? null : schema.Name is null
            ? format == SchemaFormat.Avro ? AvroText.Unnamed : ProtobufText.Unnamed + 1
            : string.Join('.', schema.Name.Split('.').Select(SchemaNames.Scrubbed)))
            ?? throw new SubjectException($"the {options.Part}s of the topic {topic} are not named records",
                "use TopicNameStrategy, or name them with the transform SetSchemaMetadata");
        return Strategy.EndsWith("TopicRecordNameStrategy", StringComparison.Ordinal) ? $"{topic}-{name}" : name;
    }

    private CodecOptions CodecOptions() => new(new Coercion
    {
        IsByPosition = IsGenerated,
        ReplacesNull = !Is(RegistryProperties.IgnoreDefaultForNullables)
            && options[RegistryProperties.ReplaceNullWithDefault],
    })
    {
        IsNumeric = options.Values.GetValueOrDefault(RegistryProperties.DecimalFormat) == "NUMERIC",
        Validates = Is(RegistryProperties.JsonFailInvalidSchema),
    };

    private SchemaText TextOf(Schema schema, bool isOpen, ProtobufNumbers numbers) => new(format.Name(), format switch
    {
        SchemaFormat.Avro =>
            new AvroText(Is(RegistryProperties.ConnectMetaData), Is(RegistryProperties.ScrubInvalidNames)).Of(schema),
        SchemaFormat.Protobuf => new ProtobufText(
            Is(RegistryProperties.OptionalForNullables), Is(RegistryProperties.WrapperForNullables),
                Is(RegistryProperties.ScrubInvalidNames)).Of(schema, numbers),
        _ => new JsonSchemaText(isOpen, CodecOptions().IsNumeric).Of(schema),
    }, []);

    private SubjectWriter WriterOf(int id, Schema schema, SchemaText text)
    {
        var writer = WriterOf(id, ParsedSchema.Parse(format, text.Text, isNew: false), null, CodecOptions());
        return format != SchemaFormat.Avro ? writer
            : writer with { Transcoder = new AvroTranscoder(schema, writer.Options.Coercion.ReplacesNull) };
    }

    private SubjectWriter Generated(string subject, Schema schema)
    {
        var isOpen = format == SchemaFormat.Json
            && (options[RegistryProperties.ObjectAdditionalProperties] is { Length: > 0 } given
            ? given == "true" : registry.Version(subject)?.Parsed is JsonSchema latest
                && !latest.Canonical.Contains("\"additionalProperties\":false", StringComparison.Ordinal));
        var numbers = format == SchemaFormat.Protobuf ? ProtobufNumbers.Of(History(subject)) : ProtobufNumbers.None;
        var (text, normalize) = (TextOf(schema, isOpen, numbers), Is(RegistryProperties.NormalizeSchemas));
        if (!Registers)
        {
            // The schema may also be an older version, with its fields numbered by position.
            foreach (var form in new[] { text, TextOf(schema, isOpen, ProtobufNumbers.None) }.DistinctBy(it => it.Text))
            {
                if (registry.Call($"the subject {subject}", (it, stop) => it.FindAsync(subject, form, normalize, stop))
                    is { } found)
                    return WriterOf(found.Id, schema, form);
            }
            throw new SubjectException(
                $"the subject {subject} lacks the records' schema{Changes(subject, ISchemaRegistry.Latest, schema)}",
                $"set auto.register.schemas=true or use.latest.version=true, or register this schema: {text.Text}");
        }
        try
        {
            var registered = registry.Call(
                $"a schema for the subject {subject}", (it, stop) => it.RegisterAsync(subject, text, normalize, stop));
            return WriterOf(registered.Id, schema, text);
        }
        catch (SubjectException refused) when (refused.InnerException is RegistryException { Status: 409 } conflict)
        {
            // A column that has become NOT NULL can stay optional in the records, which loses nothing.
            var version = OldVersion().Match(conflict.Message) is { Success: true } named
                ? int.Parse(named.Groups[1].Value, CultureInfo.InvariantCulture) : ISchemaRegistry.Latest;
            if (registry.Version(subject, version) is var (_, old) && old.Format == format
                && SchemaChanges.OptionalIn(Codec.Of(old, []).Schema, schema).ToHashSet() is { Count: > 0 } optional
                && format != SchemaFormat.Protobuf)
                return Generated(subject, SchemaChanges.WithOptional(schema, optional));
            throw new SubjectException(
                $"the subject {subject} does not allow the new schema{Changes(subject, version, schema)}. "
                + $"The registry says: {conflict.Message.Split(", {oldSchema:")[0]}",
                $"set the subject's compatibility level to one that allows the change (PUT /config/{subject}, such as "
                + "NONE), or leave the column out with column.exclude.list; then restart the connector, which "
                + "continues with this record", conflict);
        }
    }

    /// <summary>Returns the latest version, and the earlier ones if it has dropped a field.</summary>
    private IEnumerable<ProtobufSchema> History(string subject)
    {
        if (registry.Version(subject) is not (var found, ProtobufSchema latest))
            yield break;
        yield return latest;
        var count = latest.Canonical.Contains("reserved ", StringComparison.Ordinal) ? MaxHistory : 0;
        for (var version = found.Version - 1; version >= Math.Max(1, found.Version - count); version--)
        {
            if (registry.Version(subject, version)?.Parsed is ProtobufSchema earlier)
                yield return earlier;
        }
    }

    private string Changes(string subject, int version, Schema schema) =>
        registry.Version(subject, version) is var (_, old)
        && string.Join(", ", SchemaChanges.Between(Codec.Of(old, []).Schema, schema)) is { Length: > 0 } changes
            ? $", in which {changes}" : "";

    private SubjectWriter Registered(string subject, Schema schema)
    {
        var id = options[RegistryProperties.UseSchemaId];
        var name = id < 0 ? $"the latest version of the subject {subject}" : $"schema {id}";
        var (found, parsed) = (id < 0 ? Latest(subject)
            : registry.Load(name, (it, stop) => it.GetByIdAsync(id, subject, stop)))
            ?? throw new SubjectException($"{name} does not exist", "register it, or set auto.register.schemas=true");
        if (parsed.Format != format)
            throw new SubjectException(
                $"{name} is {parsed.Format.Name()}, not {format.Name()}", "choose its converter");
        var message = parsed is ProtobufSchema file ? MessageFor(file, schema, name) : null;
        name = message is null ? name : $"the message {message} of {name}";
        var codec = CodecOptions();
        var isStrict =
            Is(id < 0 ? RegistryProperties.LatestCompatibilityStrict : RegistryProperties.IdCompatibilityStrict);
        var writer = WriterOf(found.Id, parsed, message,
            codec with { Coercion = codec.Coercion with { DropsUnknownFields = !isStrict, ChecksDigits = true } });
        if (SchemaChanges.SharesNoField(writer.Codec.Schema, schema))
            throw new SubjectException($"{name} has none of the records' fields",
                "register a version that has them, and restart the connector, which continues with this record");
        return isStrict && SchemaChanges.Missing(writer.Codec.Schema, schema).ToList() is { Count: > 0 } missing
            ? throw new SubjectException($"{name} lacks {string.Join(", ", missing.Select(field => $"\"{field}\""))}",
                "register a version that has every field, and restart the connector, which continues with this record; "
                + $"or leave such fields out with {(id < 0 ? "latest" : "id")}.compatibility.strict=false")
            : writer;
    }

    /// <summary>Chooses the message that has the schema's name, or else the one that has most of its fields.</summary>
    private static string? MessageFor(ProtobufSchema file, Schema schema, string version)
    {
        if (file.IndexesOf($".{schema.Name}") is not null)
            return schema.Name;
        var best = file.Messages.Where(it => file.IndexesOf(it.Key) is not null)
            .GroupBy(it => it.Value.Fields.Count(field => SchemaChanges.Has(schema, field.Name)), it => it.Key[1..])
            .MaxBy(same => same.Key)?.ToList() ?? [];
        return best.Count == 0 || best.Contains(file.Name!) ? file.Name
            : best is [var only] ? only
            : throw new SubjectException($"the records fit the messages {string.Join(", ", best)} of {version} alike",
                "name one of them in schema.name of the transform SetSchemaMetadata");
    }
}
