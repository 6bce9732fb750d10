namespace Millrace.Core.Log.Cleaner;

/// <summary>Part of the log cannot be read. The cleaner must not drop that data.</summary>
internal sealed class DamagedLogException(string message) : IOException(message);

/// <summary>
/// The log changed, went offline or was deleted during a cleaning. The cleaning is discarded; this is not an error.
/// </summary>
internal sealed class CleaningAbandonedException : Exception;
