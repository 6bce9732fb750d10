namespace Millrace.Connect.Cdc.Verification;

/// <summary>The transactions that a query saw, in a database whose events name their transaction.</summary>
internal interface IVisibleTransactions
{
    bool Sees(uint transaction);
}
