using System.Text;
using Millrace.Protocol.Records;

namespace Millrace.Micro;

/// <summary>Batches as producers send them.</summary>
internal static class Batches
{
    public const long NowMs = 1_700_000_000_000;

    /// <summary>As many records as fit, of a hundred bytes of JSON: codecs find as much in them as in use.</summary>
    public static byte[] Of(int batchBytes, CompressionType codec = CompressionType.None)
    {
        var random = new Random(1);
        using var builder = new RecordBatchBuilder { Compression = codec };
        do
        {
            var json = $$"""{"id":{{random.Next()}},"customer":"{{random.NextInt64():x}}","status":"paid",""" +
                $$""" "cents":{{random.Next(100_000)}},"currency":"EUR"}""";
            builder.AppendNullable(NowMs, null, Encoding.ASCII.GetBytes(json.PadRight(100)));
        }
        while (builder.SizeInBytes + 112 <= batchBytes);
        return builder.Build().ToArray();
    }
}
