using System.Runtime.InteropServices;

namespace Millrace.Broker.Io.Linux;

/// <content>Direct I/O.</content>
internal static partial class Native
{
    private const int InvalidArgument = 22;

    private static int Direct => RuntimeInformation.ProcessArchitecture == Architecture.Arm64 ? 0x10000 : 0x4000;

    /// <summary>
    /// Reads an aligned range of an open file from the device. The file is opened again for that, because O_DIRECT
    /// would apply to all users of the descriptor.
    /// </summary>
    /// <returns>The bytes read; null if direct I/O is not available.</returns>
    public static int? ReadDirect(int descriptor, long position, Span<byte> aligned, string path)
    {
        var direct = OpenCall($"/proc/self/fd/{descriptor}", ReadOnly | CloseOnExec | Direct, 0);
        if (direct < 0)
            return null;
        try
        {
            nint count;
            while ((count = ReadCall(direct, ref MemoryMarshal.GetReference(aligned), aligned.Length, position)) < 0)
            {
                if (Marshal.GetLastPInvokeError() == InvalidArgument)
                    return null;
                ThrowUnlessInterrupted("read", path);
            }

            return (int)count;
        }
        finally
        {
            CloseCall(direct);
        }
    }
}
