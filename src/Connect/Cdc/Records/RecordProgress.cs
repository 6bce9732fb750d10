using Millrace.Connect.Cdc.Progress;
using Millrace.Connect.Runtime;

namespace Millrace.Connect.Cdc.Records;

/// <summary>The progress of a <see cref="RecordSource"/>, which measures no lag behind its database.</summary>
internal sealed class RecordProgress : CaptureProgress
{
    public void Committed(int transactions)
    {
        lock (Lock)
            Committed(0, transactions);
    }

    protected override ConnectorStatus WithPosition(ConnectorStatus status, bool isAllCommitted) => status;
}
