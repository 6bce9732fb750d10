namespace Millrace.Core.Groups;

/// <summary>Generates the unique suffixes of member ids, so that randomness is an input of the core.</summary>
internal interface IMemberIds
{
    /// <summary>Returns a string that no earlier call returned, such as a UUID.</summary>
    string Next();
}
