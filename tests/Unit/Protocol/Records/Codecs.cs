using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using K4os.Compression.LZ4.Streams;
using Millrace.Protocol.Records;
using Millrace.Protocol.Records.Compression;
using Snappier;

namespace Millrace.Unit.Protocol.Records;

public sealed class Codecs
{
    [Theory]
    [InlineData(CompressionType.None)]
    [InlineData(CompressionType.Gzip)]
    [InlineData(CompressionType.Snappy)]
    [InlineData(CompressionType.Lz4)]
    [InlineData(CompressionType.Zstd)]
    public void What_is_compressed_comes_back(CompressionType type)
    {
        foreach (int length in (int[])[1, 100, 32 * 1024, 65_536, 65_537, 1_000_000])
        {
            byte[] source = Text(length);
            using var compressed = new PooledBuffer();
            Codec.Compress(type, Codec.DefaultLevel, source, compressed);
            if (length > 1000 && type != CompressionType.None)
                Assert.True(compressed.Length < length / 2);
            Assert.Equal(DecompressResult.Ok, Codec.TryDecompress(type, compressed.Span, 1_000_000, out var content));
            using (content)
                Assert.True(content!.Span.SequenceEqual(source));
        }
    }

    [Theory]
    [InlineData(CompressionType.Gzip)]
    [InlineData(CompressionType.Snappy)]
    [InlineData(CompressionType.Lz4)]
    [InlineData(CompressionType.Zstd)]
    public void Content_beyond_the_limit_is_refused(CompressionType type)
    {
        using var compressed = new PooledBuffer();
        Codec.Compress(type, Codec.DefaultLevel, new byte[1_000_001], compressed);
        Assert.Equal(DecompressResult.TooLarge, Codec.TryDecompress(type, compressed.Span, 1_000_000, out var content));
        Assert.Null(content);
    }

    [Theory]
    [InlineData(CompressionType.Gzip)]
    [InlineData(CompressionType.Lz4)]
    [InlineData(CompressionType.Zstd)]
    public void A_very_large_batch_takes_little_more_memory_than_its_content(CompressionType type)
    {
        byte[] source = new Random(1).GetItems("0123456789abcdef"u8, 20_000_000);
        using PooledBuffer compressed = new(), content = new();
        Codec.Compress(type, level: 1, source, compressed);

        Assert.Equal(DecompressResult.Ok, Codec.TryDecompress(type, compressed.Span, content));

        Assert.True(content.Span.SequenceEqual(source));
        Assert.InRange(ArrayOf(content).Length, source.Length, 1.2 * source.Length);
    }

    [Fact]
    public void A_very_large_array_is_reused_but_never_shared()
    {
        using var first = new PooledBuffer(31_000_000);
        byte[] array = ArrayOf(first);
        first.Dispose();

        using PooledBuffer smaller = new(25_000_000), second = new(31_000_100), third = new(31_000_000);

        Assert.NotSame(array, ArrayOf(smaller));
        Assert.Same(array, ArrayOf(second));
        Assert.NotSame(array, ArrayOf(third));
    }

    [Fact]
    public void A_very_large_array_is_not_kept_after_its_use()
    {
        WeakReference array = UseBuffer(43_000_000);
        GC.Collect();
        Assert.False(array.IsAlive);

        [MethodImpl(MethodImplOptions.NoInlining)] // or the caller's frame could keep the array alive
        static WeakReference UseBuffer(int bytes)
        {
            using var buffer = new PooledBuffer(bytes);
            return new WeakReference(ArrayOf(buffer));
        }
    }

    [Fact]
    public void Gzip_is_read_member_by_member_and_refused_where_it_is_cut()
    {
        using PooledBuffer stream = new(), content = new();
        Codec.Compress(CompressionType.Gzip, Codec.DefaultLevel, "one "u8, stream);
        for (int end = 0; end < stream.Length; end++)
        {
            Assert.Equal(
                DecompressResult.Corrupt, Codec.TryDecompress(CompressionType.Gzip, stream.Span[..end], content));
        }

        Codec.Compress(CompressionType.Gzip, Codec.DefaultLevel, "two"u8, stream);
        stream.Write("no member"u8);

        Assert.Equal(DecompressResult.Ok, Codec.TryDecompress(CompressionType.Gzip, stream.Span, content));
        Assert.Equal("one two"u8, content.Span);
    }

    [Fact]
    public void Snappy_blocks_are_decoded_and_refused_as_Snappier_does()
    {
        var random = new Random(1);
        byte[] sound = Snappy.CompressToArray(Text(300));
        for (int i = 0; i < 3000; i++)
        {
            byte[] block = sound[..(i % 3 == 1 ? random.Next(sound.Length) : sound.Length)];
            if (i % 3 == 2)
                block[random.Next(2, block.Length)] = (byte)random.Next();
            byte[] room = new byte[1000];
            int written = 0;
            _ = Xunit.Record.Exception(() => written = Snappy.Decompress(block, room));

            Codec.TryDecompress(CompressionType.Snappy, block, 1 << 20, out var content);

            using (content)
                Assert.Equal(written == 300 ? room[..written] : null, content?.Span.ToArray());
        }
    }

    [Theory]
    [InlineData("00")]
    [InlineData("01")]
    [InlineData("F0")]
    [InlineData("0201")]
    [InlineData("0041")]
    public void A_snappy_block_that_goes_on_behind_its_end_is_refused(string more)
    {
        byte[] block = [.. Snappy.CompressToArray(Text(300)), .. Convert.FromHexString(more)];
        Assert.Equal(DecompressResult.Corrupt, Codec.TryDecompress(CompressionType.Snappy, block, 1 << 20, out _));
    }

    [Fact]
    public void Snappy_without_frame_is_read()
    {
        byte[] source = Text(100_000);
        Assert.Equal(
            DecompressResult.Ok,
            Codec.TryDecompress(CompressionType.Snappy, Snappy.CompressToArray(source), 1 << 20, out var content));
        using (content)
            Assert.True(content!.Span.SequenceEqual(source));
    }

    [Fact]
    public void A_snappy_block_that_claims_gigabytes_allocates_none()
    {
        byte[] claim = [0xFF, 0xFF, 0xFF, 0xFF, 0x07, 0, 1]; // 2147483647 bytes from 7
        Assert.Equal(DecompressResult.Corrupt, Codec.TryDecompress(CompressionType.Snappy, claim, int.MaxValue, out _));
    }

    [Theory]
    [InlineData(false, 1 << 16)]
    [InlineData(true, 1 << 16)]
    [InlineData(false, 1 << 22)]
    public void An_lz4_frame_with_checksums_is_read_unless_it_is_cut_or_changed(bool isChained, int blockSize)
    {
        byte[] source = Text(140_000);
        new Random(1).NextBytes(source.AsSpan(0, 1 << 16)); // such a block is stored as it is
        using PooledBuffer frame = new(), content = new();
        LZ4Frame.Encode(source.AsSpan(), frame, new LZ4EncoderSettings
        {
            ChainBlocks = isChained, BlockSize = blockSize, BlockChecksum = true, ContentChecksum = true,
        });
        Assert.Equal(DecompressResult.Ok, Codec.TryDecompress(CompressionType.Lz4, frame.Span, content));
        Assert.True(content.Span.SequenceEqual(source));
        content.Clear();
        foreach (int at in Enumerable.Range(0, 20).Concat(Enumerable.Range(frame.Length - 20, 20)))
        {
            Assert.Equal(DecompressResult.Corrupt, Codec.TryDecompress(CompressionType.Lz4, frame.Span[..at], content));
            frame.Span[at] ^= 1;
            Assert.Equal(DecompressResult.Corrupt, Codec.TryDecompress(CompressionType.Lz4, frame.Span, content));
            frame.Span[at] ^= 1;
        }
    }

    [Theory]
    [InlineData(0)]
    [InlineData(200_000)]
    [InlineData(900_000)]
    public void The_library_reads_our_lz4_frames(int length)
    {
        byte[] source = Text(length);
        new Random(1).NextBytes(source.AsSpan(0, length / 2));
        using PooledBuffer frame = new(), content = new();
        Codec.Compress(CompressionType.Lz4, Codec.DefaultLevel, source, frame);
        LZ4Frame.Decode(frame.Memory.Span, content);
        Assert.True(content.Span.SequenceEqual(source));
    }

    /// <summary>A match at distance 0 would show what the buffer held; an empty block is the end for Java.</summary>
    [Theory]
    [InlineData("11000000" + "10410100" + "C0424242424242424242424242", DecompressResult.Ok)]
    [InlineData("11000000" + "10410000" + "C0424242424242424242424242", DecompressResult.Corrupt)]
    [InlineData("00000080" + "0100008041", DecompressResult.Corrupt)]
    public void Lz4_blocks_that_readers_differ_on_are_refused(string blocks, DecompressResult expected)
    {
        using var content = new PooledBuffer();
        byte[] frame = Convert.FromHexString($"04224D18604082{blocks}00000000");
        Assert.Equal(expected, Codec.TryDecompress(CompressionType.Lz4, frame, content));
    }

    private static byte[] ArrayOf(PooledBuffer buffer)
    {
        Assert.True(MemoryMarshal.TryGetArray(buffer.Memory, out var segment));
        return segment.Array!;
    }

    private static byte[] Text(int length)
    {
        byte[] text = new byte[length];
        for (int i = 0; i < length; i++)
            text[i] = (byte)('a' + (i * i / 7 % 13));
        return text;
    }
}
