namespace Millrace.Backups.Stored;

/// <summary>A request does not fit the backup, and has changed nothing. The message names the remedy.</summary>
internal sealed class RefusedException(string message) : Exception(message);
