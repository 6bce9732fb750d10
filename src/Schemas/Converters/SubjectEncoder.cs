using System.Text.Json;
using System.Text.Unicode;
using Millrace.Schemas.Data;
using Millrace.Schemas.Formats;
using Millrace.Schemas.Lookup;
using Millrace.Schemas.Serdes;

namespace Millrace.Schemas.Converters;

/// <summary>Encodes JSON that a user wrote by a version of a subject, in the wire format. Owned by one task.</summary>
public sealed class SubjectEncoder
{
    private readonly SubjectWriter _writer;
    private readonly WireOutput _output = new();

    /// <param name="open">Opens the registry.</param>
    /// <param name="subject">The subject.</param>
    /// <param name="version">Its version; null for the latest.</param>
    /// <param name="message">The full name of a Protobuf message; null for the first.</param>
    /// <exception cref="SubjectException">There is no such version or message, or the registry refuses.</exception>
    /// <exception cref="IOException">The registry is unavailable.</exception>
    public SubjectEncoder(Func<ISchemaRegistry?> open, string subject, int? version = null, string? message = null)
    {
        var (found, parsed) = new RegistryCalls(open).Version(subject, version ?? ISchemaRegistry.Latest)
            ?? throw new SubjectException(
                version is null ? $"the subject {subject} does not exist"
                    : $"the subject {subject} has no version {version}",
                "'millrace schema list' shows the subjects, and 'millrace schema register' adds one");
        if (message is not null && (parsed as ProtobufSchema)?.IndexesOf($".{message}") is null)
            throw new SubjectException($"the subject {subject} has no Protobuf message {message}",
                "give the message's name with its package");
        _writer = Subjects.WriterOf(
            found.Id, parsed, message, new CodecOptions(new Coercion { ChecksDigits = true }) { Validates = true });
    }

    /// <exception cref="FormatException">The text is not JSON, or does not fit the schema.</exception>
    public byte[] Encode(byte[] json)
    {
        try
        {
            var reader = new Utf8JsonReader(Utf8.IsValid(json) ? json : throw new JsonException("it is not UTF-8"));
            reader.Read();
            var value = Value.Read(json, ref reader);
            reader.Read(); // Throws if anything follows.
            Write(value);
            return [.. _output.Written];
        }
        catch (Exception wrong) when (wrong is JsonException or InvalidOperationException)
        {
            throw new FormatException($"it is not valid JSON: {wrong.Message}", wrong);
        }
        catch (FieldException wrong)
        {
            throw new FormatException($"{(wrong.Field is null ? "" : $"field {wrong.Field}: ")}{wrong.Message}", wrong);
        }
    }

    /// <summary>The plain form has precedence, because a map may have a key that names a branch.</summary>
    private void Write(Value value)
    {
        try
        {
            _writer.Write(null, value, _output);
        }
        catch (FieldException) when (_writer.Codec is AvroCodec avro)
        {
            _writer.Write(null, AvroInput.Unwrapped(avro.Root, value), _output);
        }
    }
}
