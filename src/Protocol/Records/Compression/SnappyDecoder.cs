using System.Runtime.CompilerServices;

namespace Millrace.Protocol.Records.Compression;

/// <summary>Snappier's decoder, one for each thread: the library's public calls make a new one for each block.
/// </summary>
internal static class SnappyDecoder
{
    private const string Decoder = "Snappier.Internal.SnappyDecompressor, Snappier";

    [ThreadStatic]
    private static IDisposable? s_decoder;

    /// <summary>The bytes that were written; of a damaged block perhaps not as many as it announces.</summary>
    public static int Decompress(ReadOnlySpan<byte> block, Span<byte> destination)
    {
        using IDisposable decoder = s_decoder ??= (IDisposable)New(); // disposed, it only gives its buffer back
        Reset(decoder);
        Decompress(decoder, block);
        int written = Read(decoder, destination);
        return Read(decoder, stackalloc byte[1]) == 0 && UnfinishedTag(decoder) == 0 && UnfinishedLiteral(decoder) == 0
            ? written
            : throw new InvalidDataException("A block goes on behind its end."); // which librdkafka refuses
    }

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_scratchLength")]
    private static extern ref int UnfinishedTag([UnsafeAccessorType(Decoder)] object decoder);

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_remainingLiteral")]
    private static extern ref int UnfinishedLiteral([UnsafeAccessorType(Decoder)] object decoder);

    [UnsafeAccessor(UnsafeAccessorKind.Constructor)]
    [return: UnsafeAccessorType(Decoder)]
    private static extern object New();

    [UnsafeAccessor(UnsafeAccessorKind.Method)]
    private static extern void Reset([UnsafeAccessorType(Decoder)] object decoder);

    [UnsafeAccessor(UnsafeAccessorKind.Method)]
    private static extern void Decompress([UnsafeAccessorType(Decoder)] object decoder, ReadOnlySpan<byte> block);

    [UnsafeAccessor(UnsafeAccessorKind.Method)]
    private static extern int Read([UnsafeAccessorType(Decoder)] object decoder, Span<byte> destination);
}
