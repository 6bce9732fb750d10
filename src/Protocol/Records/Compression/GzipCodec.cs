using System.Buffers.Binary;
using System.IO.Compression;
using System.Runtime.InteropServices;

namespace Millrace.Protocol.Records.Compression;

/// <summary>
/// Standard gzip streams of one or more members. They are read with .NET's bundled zlib directly, because GZipStream
/// allocates for each batch and accepts truncated streams, which Java rejects.
/// </summary>
internal static unsafe partial class GzipCodec
{
    private const string Zlib = "libSystem.IO.Compression.Native";
    private const int WindowBitsOfGzip = 16 + 15;
    private const int Ok = 0;
    private const int StreamEnd = 1;

    static GzipCodec()
    {
        if (OperatingSystem.IsWindows())
            NativeLibrary.SetDllImportResolver(typeof(GzipCodec).Assembly,
                (name, _, paths) => NativeLibrary.Load(name["lib".Length..], typeof(GZipStream).Assembly, paths));
    }

    public static DecompressResult Decompress(ReadOnlySpan<byte> source, PooledBuffer target)
    {
        DecompressResult result;
        do
            result = DecompressMember(ref source, target);
        while (result == DecompressResult.Ok && source is [0x1F, 0x8B, ..]); // as in Java, anything else is ignored
        return result;
    }

    /// <summary>The size of the last member's content, from its trailer. A producer writes one member.</summary>
    public static long StatedSize(ReadOnlySpan<byte> source) =>
        source.Length < sizeof(uint) ? 0 : BinaryPrimitives.ReadUInt32LittleEndian(source[^sizeof(uint)..]);

    public static void Compress(int level, ReadOnlySpan<byte> source, PooledBuffer target)
    {
        var options = new ZLibCompressionOptions { CompressionLevel = level is >= 0 and <= 9 ? level : -1 };
        using var output = new BufferStream(target);
        using var encoder = new GZipStream(output, options);
        encoder.Write(source);
    }

    private static DecompressResult DecompressMember(ref ReadOnlySpan<byte> source, PooledBuffer target)
    {
        ZStream stream = default;
        if (InflateInit(&stream, WindowBitsOfGzip) != Ok)
            throw new InsufficientMemoryException("Cannot allocate a zlib decoder.");
        try
        {
            Span<byte> beyondLimit = stackalloc byte[1];
            int code;
            do
            {
                Span<byte> destination = target.IsFull ? beyondLimit : target.GetSpan();
                fixed (byte* input = source, output = destination)
                {
                    stream.NextIn = input;
                    stream.NextOut = output;
                    (stream.AvailIn, stream.AvailOut) = (source.Length, destination.Length);
                    code = Inflate(&stream, flush: 0);
                }

                if (target.IsFull && stream.AvailOut == 0)
                    return DecompressResult.TooLarge;
                source = source[^stream.AvailIn..];
                target.Advance(destination.Length - stream.AvailOut);
            }
            while (code == Ok);
            return code == StreamEnd ? DecompressResult.Ok : DecompressResult.Corrupt;
        }
        finally
        {
            _ = InflateEnd(&stream);
        }
    }

    [LibraryImport(Zlib, EntryPoint = "CompressionNative_InflateInit2_")]
    private static partial int InflateInit(ZStream* stream, int windowBits);

    [LibraryImport(Zlib, EntryPoint = "CompressionNative_Inflate")]
    private static partial int Inflate(ZStream* stream, int flush);

    [LibraryImport(Zlib, EntryPoint = "CompressionNative_InflateEnd")]
    private static partial int InflateEnd(ZStream* stream);

    /// <summary>The native library's <c>PAL_ZStream</c>.</summary>
    [StructLayout(LayoutKind.Sequential)]
    private struct ZStream
    {
        public byte* NextIn;
        public byte* NextOut;
        public nint Message;
        public nint State;
        public int AvailIn;
        public int AvailOut;
    }
}
