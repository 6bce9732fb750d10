using System.Globalization;
using Millrace.Connect.Cdc;
using Millrace.Schemas.Data;
using Millrace.Schemas.Json;

namespace Millrace.Connect.Postgres.Types;

/// <summary>bytea in the form of binary.handling.mode, bit and varbit.</summary>
internal sealed class BinaryTypes(PostgresValueModes modes)
{
    private const int Unlimited = int.MaxValue;

    public ColumnType? TypeOf(string name, int typMod) => name switch
    {
        "bytea" => Bytea(),
        "bit" when typMod is 1 or -1 =>
            new ColumnType(Schema.Boolean, (text, output) => output.Bool(text is [(byte)'1', ..]), "false", Null),
        "bit" => Bits(typMod),

        // The bytes of Bits do not say how many zeros a value begins with.
        "varbit" when modes.IsExact =>
            new ColumnType(Schema.String, ValueWriters.String, "\"\"", Null, HasDefaults: false),
        "varbit" => Bits(typMod > 0 ? typMod : Unlimited),
        _ => null,
    };

    private static byte[] Null => "null"u8.ToArray();

    public static byte[] Base64Of(PostgresValueModes modes) => Written(output => output.Base64(modes.Placeholder));

    private ColumnType Bytea() => modes.Binary switch
    {
        BinaryMode.Hex => new ColumnType(Schema.String, (text, output) => output.String(text[2..]), "\"\"",
            Written(output => output.String(modes.Placeholder)), false),
        BinaryMode.Base64UrlSafe => EncodedText(WriteUrlSafe),
        // A writer of its own keeps a journal from storing this string as bytes.
        BinaryMode.Base64 => EncodedText((text, output) => ValueWriters.HexAsBase64(text, output)),
        _ => new ColumnType(Schema.Bytes, ValueWriters.HexAsBase64, "\"\"", Base64Of(modes), false),
    };

    /// <summary>The placeholder is encoded too, and nothing in the schema says so.</summary>
    private ColumnType EncodedText(ValueWriter write) =>
        new(Schema.String, write, "\"\"", Base64Of(modes), HasDefaults: false) { HasPlaceholder = false };

    private static ColumnType Bits(int length) => new(
        Schema.Bytes.Named("io.debezium.data.Bits", 1, ("length", length.ToString(CultureInfo.InvariantCulture))),
        WriteBits, "\"\"", Null);

    private static void WriteUrlSafe(ReadOnlySpan<byte> text, JsonOutput output)
    {
        var bytes = new byte[text.Length / 2];
        var encoded = Convert.ToBase64String(bytes.AsSpan(0, ValueWriters.FromHex(text, bytes)));
        output.String(encoded.Replace('+', '-').Replace('/', '_'));
    }

    /// <summary>Bits as an integer in little-endian bytes, zero bytes at the end cut off.</summary>
    private static void WriteBits(ReadOnlySpan<byte> text, JsonOutput output)
    {
        var bytes = new byte[(text.Length + 7) / 8];
        for (var i = 0; i < text.Length; i++)
        {
            if (text[text.Length - 1 - i] == '1')
                bytes[i / 8] |= (byte)(1 << (i % 8));
        }
        output.Base64(bytes.AsSpan().TrimEnd((byte)0));
    }

    private static byte[] Written(Action<JsonOutput> write)
    {
        var output = new JsonOutput();
        write(output);
        return output.ToArray();
    }
}
