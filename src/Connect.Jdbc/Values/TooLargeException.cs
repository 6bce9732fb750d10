namespace Millrace.Connect.Jdbc.Values;

/// <summary>A value exceeds a limit of the product, so no other type of its column would help.</summary>
internal sealed class TooLargeException(string message) : FormatException(message);
