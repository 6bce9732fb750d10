using Millrace.Core.Log;

namespace Millrace.Shared.Simulated;

/// <content>A flush of the whole disk, like syncfs.</content>
internal sealed partial class SimDisk : ISharedFlush
{
    public bool IsWorthwhile(int flushes) => true;

    public bool TryFlush()
    {
        try
        {
            FlushDirectory(""); // It meets the faults that any flush may meet.
        }
        catch (IOException)
        {
            return false;
        }

        Flushes++;
        FlushBelow(_root);
        return true;
    }

    private static void FlushBelow(SimDirectory directory)
    {
        directory.Flush();
        foreach (SimFile file in directory.Names.Values.OfType<SimFile>())
            file.Settle(file.TakePending());
        foreach (SimDirectory inner in directory.Names.Values.OfType<SimDirectory>())
            FlushBelow(inner);
    }
}
