using System.Diagnostics;
using Millrace.Core.Model;
using Millrace.Protocol.Wire;

namespace Millrace.Broker.Io;

/// <summary>The machine's wall clock and steady clock.</summary>
internal sealed class Clock : IClock
{
    public static readonly Clock Machine = new();

    private readonly long _startedAt = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
    private readonly long _startedTicks = Stopwatch.GetTimestamp();

    public Instant Now => new(DateTimeOffset.UtcNow.ToUnixTimeMilliseconds());

    public Instant Steady => new(_startedAt + (long)Elapsed.TotalMilliseconds);

    public TimeSpan Elapsed => Stopwatch.GetElapsedTime(_startedTicks);
}

/// <summary>The machine's randomness.</summary>
internal sealed class Randomness : IRandomness
{
    public static readonly Randomness Machine = new();

    /// <summary>
    /// Returns a random id that does not start with a dash, which a command line would read as an option.
    /// </summary>
    public Uuid NewUuid()
    {
        Span<byte> bytes = stackalloc byte[Uuid.Size];
        while (true)
        {
            Guid.NewGuid().TryWriteBytes(bytes, bigEndian: true, out _); // from the kernel, without loading OpenSSL
            var uuid = Uuid.Read(bytes);
            if (uuid.High != 0 && uuid.ToString()[0] != '-')
                return uuid;
        }
    }

    public void Fill(Span<byte> bytes) => System.Security.Cryptography.RandomNumberGenerator.Fill(bytes);
}
